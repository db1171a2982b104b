import { Controller, Get, HttpCode, Inject, Post } from '@nestjs/common';
import { HttpRequests } from '../http-requests.js';

/** Rotation of the keys that encrypt secret settings. */
@Controller('v1/secrets')
export class SecretsController {
  constructor(@Inject(HttpRequests) private readonly requests: HttpRequests) {}

  @Get('keys')
  keys(): Promise<object> {
    return this.requests.ask('secretKeys', {});
  }

  @Post('reencrypt')
  @HttpCode(200)
  reencrypt(): Promise<object> {
    return this.requests.ask('secretReencrypt', {});
  }
}
