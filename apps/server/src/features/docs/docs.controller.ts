import type { ServerResponse } from 'node:http';
import { Controller, Get, Inject } from '@nestjs/common';
import { ApiTags } from '@nestjs/swagger';
import type { FastifyReply } from 'fastify';
import { wireError } from '@latchkey/node-service';
import { Public } from '../../admission/auth.guard.js';
import { PathParam } from '../../api/routes/parameters.js';
import { StreamedReply } from '../../api/routes/route-parameters.js';
import { ApiDocs, type DocsFile } from './api-docs.js';
import { ApiFileRoute } from '../../api/routes/api-route.js';

/**
 * Serves the API documentation. It is public, because it holds no data and a browser cannot send a token to open a
 * page.
 */
@Public()
@ApiTags('Documentation')
@Controller('docs')
export class DocsController {
  constructor(@Inject(ApiDocs) private readonly docs: ApiDocs) {}

  @Get()
  @ApiFileRoute({ id: 'getDocsPage', summary: 'Open Swagger UI', mediaTypes: ['text/html'] })
  page(@StreamedReply() { raw: response }: FastifyReply): void {
    send(response, this.docs.page(response.req.url ?? ''));
  }

  @Get(':file')
  @ApiFileRoute({
    id: 'getDocsFile',
    summary: 'Download openapi.json or a file of Swagger UI',
    mediaTypes: ['application/json', 'text/css', 'text/javascript', 'image/png'],
    errors: ['NOT_FOUND'],
  })
  async file(
    @PathParam('file', 'Such as `openapi.json`.') name: string,
    @StreamedReply() { raw: response }: FastifyReply,
  ): Promise<void> {
    const file = await this.docs.file(name);
    if (file === null) throw wireError('NOT_FOUND', 'no such file');
    send(response, file);
  }
}

function send(response: ServerResponse, { contentType, content }: DocsFile): void {
  response.writeHead(200, { 'content-type': contentType, 'x-content-type-options': 'nosniff' }).end(content);
}
