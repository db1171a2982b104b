import { Controller, Get, Inject, Param, Req } from '@nestjs/common';
import { ApiExcludeController } from '@nestjs/swagger';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { Public } from '../../admission/auth.guard.js';
import { StreamedReply } from '../../api/routes/route-parameters.js';
import { DashboardFiles } from './dashboard-files.js';

const PAGE = 'index.html';
const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
  ].join('; '),
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'same-origin',
};

/** Serves the dashboard's static files. They contain no data of the cluster. */
@Public()
@ApiExcludeController()
@Controller('ui')
export class DashboardController {
  constructor(@Inject(DashboardFiles) private readonly files: DashboardFiles) {}

  @Get()
  async page(@Req() request: FastifyRequest, @StreamedReply() reply: FastifyReply): Promise<void> {
    if (/^[^?]*\/(\?|$)/.test(request.url)) return this.file(PAGE, request, reply);
    // Relative, like every URL in the page, so that a proxy's path prefix is kept.
    reply.raw.writeHead(302, { location: 'ui/' }).end();
  }

  @Get(':file')
  async file(
    @Param('file') name: string,
    @Req() request: FastifyRequest,
    @StreamedReply() reply: FastifyReply,
  ): Promise<void> {
    const { contentType, plain, gzipped } = await this.files.get(name);
    const isCompressed = acceptsGzip(request.headers['accept-encoding']);
    const body = isCompressed ? gzipped : plain;
    reply.raw
      .writeHead(200, {
        ...SECURITY_HEADERS,
        ...(isCompressed ? { 'content-encoding': 'gzip' } : {}),
        'content-type': contentType,
        'content-length': body.length,
        // The other files have a hash of their content in their names.
        'cache-control': name === PAGE ? 'no-cache' : 'public, max-age=31536000, immutable',
        vary: 'accept-encoding',
      })
      .end(body);
  }
}

/** An entry for gzip overrides `*`, and a weight of 0 refuses (RFC 9110 §12.5.3). */
function acceptsGzip(header = ''): boolean {
  const entry = /(?:^|,)\s*gzip\s*(;[^,]*)?(?:,|$)/i.exec(header) ?? /(?:^|,)\s*\*\s*(;[^,]*)?(?:,|$)/.exec(header);
  return entry !== null && !/q=0(\.0*)?\s*$/i.test(entry[1] ?? '');
}
