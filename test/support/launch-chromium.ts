import { chromium, type Browser } from 'playwright-core';
import { findProgram, requireProgram } from './installed-program.js';

const LOOPBACK_ONLY = [
  '--disable-quic',
  '--disable-background-networking',
  '--no-proxy-server',
  '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

/** Starts the installed Chromium, headless. Names under `.test` resolve to loopback, and no other name resolves. */
export function launchChromium(): Promise<Browser> {
  // The headless shell renders the same pages, but does not load the browser's own interface for each window.
  const executablePath = findProgram('chromium-headless-shell') ?? requireProgram('chromium');
  // Without a GPU, Chromium would emulate one.
  return chromium.launch({ executablePath, args: [...LOOPBACK_ONLY, '--disable-gpu'] });
}
