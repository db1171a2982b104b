import { Controller, Get, Post } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { ResultOf } from '@latchkey/contracts';
import { ApiRoute } from '../../api/routes/api-route.js';
import type { ApiRequests } from '../../api/requests/api-requests.js';
import { Requests } from '../../api/routes/parameters.js';

@ApiTags('Secrets')
@Controller('v1/secrets')
export class SecretsController {
  @Get('keys')
  @ApiRoute({
    id: 'listEncryptionKeys',
    summary: 'Show which encryption keys are in use',
    response: 'ListEncryptionKeysResponse',
  })
  keys(@Requests() requests: ApiRequests): Promise<ResultOf<'secretKeys'>> {
    return requests.execute('secretKeys', {});
  }

  @Post('reencrypt')
  @ApiRoute({
    id: 'reencryptSecrets',
    summary: 'Encrypt a batch of secrets with the active key',
    description: 'Repeat it while `more` is true.',
    response: 'ReencryptSecretsResponse',
    errors: ['SECRET_UNAVAILABLE', 'QUOTA_EXCEEDED'],
  })
  reencrypt(@Requests() requests: ApiRequests): Promise<ResultOf<'secretReencrypt'>> {
    return requests.execute('secretReencrypt', {});
  }
}
