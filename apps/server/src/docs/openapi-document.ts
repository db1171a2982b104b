import type { INestApplication } from '@nestjs/common';
import { DocumentBuilder, SwaggerModule } from '@nestjs/swagger';
import { VERSION } from '@latchkey/node-service';
import { describeDtos } from './describe-dtos.js';
import { describeHeaders } from './describe-headers.js';

/** Made from the routes themselves. Loaded and built when somebody first asks: it takes memory that a node has better uses for. */
export function buildOpenApiDocument(app: INestApplication): object {
  describeDtos();
  describeHeaders(app);
  const config = new DocumentBuilder()
    .setTitle('Latchkey')
    .setDescription(
      'Locks with fencing tokens, elections, leases and live configuration. Errors are {code, message, retry, details}. ' +
        'Keys and lock names may contain slashes. To pass any name unambiguously, put - in the path and the name in ?key= (locks and elections: ?name=).',
    )
    .setVersion(VERSION)
    .build();
  const document = SwaggerModule.createDocument(app, config);
  return document;
}
