import { Module } from '@nestjs/common';
import { APP_FILTER, APP_GUARD } from '@nestjs/core';
import { AuthGuard } from '../../admission/auth.guard.js';
import { ErrorFilter } from './error.filter.js';
import { HttpGate } from './http-gate.js';
import { ConnectionLimitModule } from '../../connections/limits/connection-limit.module.js';
import { PreconditionsGuard } from '../../api/routes/preconditions.guard.js';
import { RequestsModule } from '../../api/requests/requests.module.js';
import { SameOriginGuard } from './same-origin.guard.js';
import { UnaskedFieldsGuard } from './unasked-fields.guard.js';

/** What every HTTP route has in common. The guards run in this order. */
@Module({
  imports: [RequestsModule, ConnectionLimitModule],
  providers: [
    HttpGate,
    ErrorFilter,
    { provide: APP_FILTER, useExisting: ErrorFilter },
    { provide: APP_GUARD, useClass: SameOriginGuard },
    { provide: APP_GUARD, useClass: AuthGuard },
    { provide: APP_GUARD, useClass: UnaskedFieldsGuard },
    { provide: APP_GUARD, useClass: PreconditionsGuard },
  ],
})
export class HttpTransportModule {}
