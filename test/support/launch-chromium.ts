import { chromium, type Browser } from 'playwright-core';
import { requireProgram } from '../../tools/bench/src/peers/installed-program.js';

const LOOPBACK_ONLY = [
  '--disable-quic',
  '--disable-background-networking',
  '--no-proxy-server',
  '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/** Starts the installed Chromium, headless. Names under `.test` resolve to loopback, and no other name resolves. */
export function launchChromium(): Promise<Browser> {
  // Without a GPU, Chromium would emulate one.
  return chromium.launch({ executablePath: requireProgram('chromium'), args: [...LOOPBACK_ONLY, '--disable-gpu'] });
}
