import { LockHeldError, StaleFencingTokenError, UnavailableError, type LatchkeyError } from '@latchkey/sdk';
import { Catch, HttpException, HttpStatus, type ArgumentsHost } from '@nestjs/common';
import { BaseExceptionFilter } from '@nestjs/core';

@Catch(LockHeldError, StaleFencingTokenError, UnavailableError)
export class LatchkeyErrorFilter extends BaseExceptionFilter {
  override catch(error: LatchkeyError, host: ArgumentsHost): void {
    const status = error instanceof UnavailableError ? HttpStatus.SERVICE_UNAVAILABLE : HttpStatus.CONFLICT;
    // oxlint-disable-next-line promise/valid-params, promise/no-promise-in-callback -- not a promise
    super.catch(new HttpException({ code: error.code, message: error.message }, status), host);
  }
}
