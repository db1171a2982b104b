import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { requireProgram } from '../peers/installed-program.js';

export type WrkRequest = { readonly method: string; readonly path: string; readonly body?: object };
export type WrkLoad = {
  readonly url: string;
  readonly script: string;
  readonly connections: number;
  readonly seconds: number;
};

/** Writes a script that sends these requests in a cycle. They must be ASCII, for which JSON and Lua quote alike. */
export function writeWrkScript(file: string, requests: readonly WrkRequest[]): Promise<void> {
  const formatted = requests.map(({ method, path, body }) => {
    const text = body === undefined ? 'nil' : JSON.stringify(JSON.stringify(body));
    return `wrk.format("${method}", "${path}", nil, ${text})`;
  });
  return writeFile(
    file,
    `local requests, at = {}, 0
function init() requests = { ${formatted.join(',\n')} } end
function request() at = at % #requests + 1; return requests[at] end
function done(summary)
  local e = summary.errors
  print("result", summary.requests, summary.duration, e.connect + e.read + e.write + e.status + e.timeout)
end`,
  );
}

/** @throws Error if any request failed: a refusal is cheaper than an answer, and would count as one */
export async function runWrk(load: WrkLoad): Promise<{ readonly count: number; readonly perSecond: number }> {
  const flags = ['-t1', `-c${load.connections}`, `-d${load.seconds}s`, '--timeout=30s', '-s', load.script];
  const { stdout } = await promisify(execFile)(requireProgram('wrk'), [...flags, load.url]);
  const [count = 0, durationUs = 0, failures] = /^result\s+(.*)$/m.exec(stdout)?.[1]?.split(/\s+/).map(Number) ?? [];
  if (failures !== 0 || count === 0) throw new Error(`requests to ${load.url} failed:\n${stdout}`);
  return { count, perSecond: count / (durationUs / 1e6) };
}
