import { Global, Module } from '@nestjs/common';
import { AuthController } from './auth.controller.js';
import { CertificatesController } from './certificates.controller.js';
import { ClientAdmission } from '../../admission/client-admission.js';
import { RolesController } from './roles.controller.js';
import { TokensController } from './tokens.controller.js';
import { LoginController } from './login.controller.js';

@Global()
@Module({
  controllers: [AuthController, LoginController, TokensController, RolesController, CertificatesController],
  providers: [ClientAdmission],
  exports: [ClientAdmission],
})
export class AuthModule {}
