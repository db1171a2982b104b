// Runs one `ts` or `js` block of a page: `node launch.mjs <module> [--stay]`. The test copies this file into the page's project.
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';

const [file, stay] = process.argv.slice(2);
const source = readFileSync(file, 'utf8');
const endpoints = process.env.LATCHKEY_ENDPOINTS.split(',');
const token = process.env.LATCHKEY_TOKEN;
const borrows = (name) => new RegExp(`(?<![\\w.@/])${name}\\s*\\.`).test(source) && !source.includes(`const ${name} =`);
const closers = [];

// The names of the prelude in compile-samples.ts.
globalThis.doWork = globalThis.chargeCustomer = () => sleep(20);
if (borrows('latchkey')) {
  const { connect } = await import('@latchkey/sdk');
  globalThis.latchkey = await connect({ endpoints, token });
  // A shutdown would wait for a hold that the block does not release, and for a function that is shown to hang.
  const neverEnds = /\.(acquire|tryAcquire|campaign)\(|\/\/ hangs/.test(source);
  closers.push(() => (neverEnds ? globalThis.latchkey.close() : globalThis.latchkey.shutdown()));
}
if (borrows('pool') || (/\(pool,|fence: pool/.test(source) && !source.includes('const pool ='))) {
  const { Pool } = await import('pg');
  globalThis.pool = new Pool({ connectionString: process.env.DATABASE_URL });
}

const exported = Object.values(await import(pathToFileURL(file).href));
const classes = exported.filter((value) => typeof value === 'function' && /^class\b/.test(String(value)));
if (classes.length > 0 && !source.includes('NestFactory')) closers.unshift(...(await startInNest(classes)));

const end = async () => {
  for (const close of closers) await close();
  // Process warnings are printed in a later tick.
  setImmediate(() => process.exit());
};
console.log('[example started]');
if (stay === undefined) await end();
else if (closers.length > 0) for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => void end());

/** Starts the classes that a block exports as the modules, controllers and providers of an application. Returns what closes it. */
async function startInNest(types) {
  const { Module } = await import('@nestjs/common');
  const { NestFactory } = await import('@nestjs/core');
  const { LatchkeyModule } = await import('@latchkey/sdk/nest');
  const modules = types.filter(({ name }) => name.endsWith('Module'));
  const controllers = types.filter(({ name }) => name.endsWith('Controller'));
  const providers = types.filter((type) => !modules.includes(type) && !controllers.includes(type));
  const root = source.includes('LatchkeyModule.forRoot') ? [] : [LatchkeyModule.forRoot({ endpoints, token })];
  const declared = modules.length > 0 ? { imports: [...root, ...modules] } : { imports: root, controllers, providers };
  // oxlint-disable-next-line typescript/no-extraneous-class -- A Nest module is an empty class.
  class ExampleModule {}
  Module(declared)(ExampleModule);
  // A test of stopping supplies the manual's main.ts, which handles the signals itself.
  if (controllers.length > 0 && existsSync('served/main.js')) {
    globalThis.ExampleModule = ExampleModule;
    await import(pathToFileURL('served/main.js').href);
    return [];
  }
  const app = await NestFactory.create(ExampleModule, { logger: ['error', 'warn'], abortOnError: false });
  await (stay !== undefined && controllers.length > 0 ? app.listen(process.env.PORT, '127.0.0.1') : app.init());
  return [() => app.close()];
}
