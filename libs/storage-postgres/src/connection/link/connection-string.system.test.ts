import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { clientConfig } from './client-config.js';
import { parseConnectionString } from './connection-string.js';
import { shownAddress } from './database-address.js';

describe('a Postgres address', () => {
  it.each([
    ['postgres://lk:pw@db:5433/app', { user: 'lk', password: 'pw', host: 'db', port: '5433', dbname: 'app' }],
    [' PostgreSQL://db/app\r\n', { host: 'db', dbname: 'app' }],
    ['postgresql://', {}],
    ['postgres://lk@/app?host=/run/pg', { user: 'lk', host: '/run/pg', dbname: 'app' }],
    [
      'postgres://lk@:5433?host=/cloudsql/a:b:c&dbname=app',
      { user: 'lk', host: '/cloudsql/a:b:c', port: '5433', dbname: 'app' },
    ],
    ['postgres://%2Frun%2Fpg/my%20app', { host: '/run/pg', dbname: 'my app' }],
    ['postgres://[::1]:5433/', { host: '::1', port: '5433' }],
    ['postgres://lk@corp:a@b:c#d+100%@db', { user: 'lk@corp', password: 'a@b:c#d+100%', host: 'db' }],
    ['jdbc:postgresql://db/app?user=lk@corp', { host: 'db', dbname: 'app', user: 'lk@corp' }],
    ['postgresql+psycopg://db', { host: 'db' }],
    ["host = db  dbname=app password='it\\'s; ok'", { host: 'db', dbname: 'app', password: "it's; ok" }],
  ])('reads %j', (text, parameters) => {
    expect(parseConnectionString(text)).toEqual(parameters);
  });

  it.each([
    ['postgres://lk:secret@a:5432,b:5432/app', 'several hosts'],
    ['postgres://lk:secret/x@db/app', '%2F'],
    ['postgres://lk:secret@db:70000', 'invalid port'],
    ['postgres://lk:secret@db?sslmode=on', 'sslmode that a node cannot honour; use one of'],
    ['postgres://lk:secret@db?sslMode=require', 'lower case'],
    ['postgres://lk:secret@db?channel_binding=secret', 'use require'],
    ['postgres://lk:secret@db?gssencmode=require', 'gssencmode that a node cannot honour'],
    ['postgres://lk:secret@db?sslcertmode=require', 'pg_hba.conf'],
    ['postgres://lk:secret@db?sslcrldir=secret', 'name it in sslcrl'],
    ['postgres://lk:secret@db?sslcrl=secret&sslmode=no-verify', 'checks no certificate'],
    ['postgres://lk:secret@db?requiressl=1&sslmode=disable', 'TLS is disabled'],
    ['postgres://lk:secret@db?require_auth=secret', 'invalid require_auth'],
    ['postgres://lk:secret@db?require_auth=!md5,password', 'invalid require_auth'],
    ['host=/run/pg requirepeer=secret', 'requirepeer that a node cannot honour'],
    ['mysql://lk:secret@db', 'not of the form'],
    ['Host=db;Password=secret', 'not of the form'],
    ["host=db password='secret", 'not of the form'],
    ['service=secret', 'pg_service.conf'],
    ['postgres://lk:secret@db?service=secret', 'pg_service.conf'],
  ])('refuses %j without showing it', (text, message) => {
    const read = (): unknown => clientConfig(parseConnectionString(text));
    expect(read).toThrow(message);
    expect(read).not.toThrow('secret');
  });

  it('keeps any password exactly, and never shows it', async () => {
    await fc.assert(
      fc.property(fc.string({ minLength: 1 }), (password) => {
        const quoted = password.replaceAll(/['\\]/g, '\\$&');
        for (const text of [
          `postgres://lk:${encodeURIComponent(password)}@db/app`,
          `user=lk password='${quoted}' host=db dbname=app`,
        ]) {
          expect(clientConfig(parseConnectionString(text)).password).toBe(password);
          expect(shownAddress(text)).toBe('database lk@db/app');
        }
      }),
    );
  });
});

it('ignores a folder of revocation lists if TLS is disabled', () => {
  expect(clientConfig(parseConnectionString('postgres://db?sslcrldir=lists&sslmode=disable')).ssl).toBe(false);
});
