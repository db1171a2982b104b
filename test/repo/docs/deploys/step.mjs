// Preloaded into a service. Its step reads a counter and later writes it back, so an overlap or a cut loses an update.
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

const { REPLICA } = process.env;

globalThis.step = async (resource = 'work') => {
  const counter = `count-${resource}`;
  const count = existsSync(counter) ? Number(readFileSync(counter, 'utf8')) : 0;
  appendFileSync('steps', `${resource} ${REPLICA} begins\n`);
  do await sleep(50);
  while (existsSync(`hold-${REPLICA}`));
  writeFileSync(counter, String(count + 1));
  appendFileSync('steps', `${resource} ${REPLICA} ends\n`);
};
