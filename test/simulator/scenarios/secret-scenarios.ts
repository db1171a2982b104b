import { bytesOf, textOf } from '../clients/text-bytes.js';
import type { ScenarioRun } from './scenario-run.js';

/** A new secret races with a re-encryption of the old one. It must win, and no plain write may replace it. */
export async function keepSecret(run: ScenarioRun): Promise<void> {
  const namespace = run.name.replaceAll('/', '-');
  const key = `config/${namespace}/password`;
  const set = (json: string): Promise<unknown> =>
    run.call({ op: 'configChange', namespace, changes: [{ key: 'password', value: bytesOf(json), secret: true }] });
  await set('"first"');
  await Promise.all([run.call({ op: 'secretReencrypt' }), set('"second"')]);
  const overwrite = await run.attempt({ op: 'put', key, value: bytesOf('"plain"') }, 'INVALID_ARGUMENT');
  run.checkEqual('a plain overwrite', overwrite, null);
  const value = (await run.call({ op: 'get', key })).record?.value ?? bytesOf('');
  const { secrets } = await run.call({ op: 'configReveal', namespace, secrets: [{ key: 'password', value }] });
  const revealed = secrets.map((secret) => ('value' in secret ? textOf(secret.value) : secret.error.message));
  run.checkEqual('the secret', revealed, ['"second"']);
  const { encryptionKeys } = await run.call({ op: 'secretKeys' });
  run.checkEqual(
    'a key is in use',
    encryptionKeys.some(({ current }) => current > 0),
    true,
  );
}
