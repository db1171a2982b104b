import { enableGracefulShutdown } from '@latchkey/sdk/nest';
import { NestFactory } from '@nestjs/core';
import { AppModule } from './app.module.js';

async function bootstrap(): Promise<void> {
  const app = await NestFactory.create(AppModule);
  enableGracefulShutdown(app);
  await app.listen(process.env.PORT ?? 3000, process.env.LISTEN_HOST ?? '127.0.0.1');
  console.log(`listening on ${await app.getUrl()}`);
}
void bootstrap();
