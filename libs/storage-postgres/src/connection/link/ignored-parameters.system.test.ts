import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { clientConfig } from './client-config.js';
import { parseConnectionString } from './connection-string.js';
import { ignoredParameters } from './ignored-parameters.js';

const URL = 'postgres://lk:pw@db/app?sslmode=require';
const ignored = (url: string, variables = {}) => ignoredParameters(url, variables, ['statement_timeout']);

/** The keywords of libpq 18 that take no file and protect nothing, each with a value that asks for something. */
const KEYWORDS = `host=h hostaddr=192.0.2.1 port=6543 dbname=other user=u password=p passfile=f
  connect_timeout=2 client_encoding=LATIN1 options=-cwork_mem%3D1MB application_name=a
  fallback_application_name=a keepalives=0 keepalives_idle=1 keepalives_interval=1 keepalives_count=1 tcp_user_timeout=1
  replication=database sslmode=disable sslnegotiation=direct sslcompression=1 sslkeylogfile=f
  sslpassword=p sslsni=0
  ssl_max_protocol_version=TLSv1.2 min_protocol_version=3.2 max_protocol_version=3.2 krbsrvname=k gsslib=gssapi gssdelegation=1
  scram_client_key=k scram_server_key=k target_session_attrs=standby load_balance_hosts=random oauth_issuer=i
  oauth_client_id=i oauth_client_secret=s oauth_scope=s`.split(/\s+/);

describe('what a node ignores in an address', () => {
  it.each(KEYWORDS)('%s changes the connection, or is named', (pair) => {
    const [before, after] = [URL, `${URL}&${pair}`].map((url) =>
      JSON.stringify(clientConfig(parseConnectionString(url))),
    );
    const named = [expect.stringMatching(`^${pair.split('=')[0]} in the database URL is ignored`)];
    expect(ignored(`${URL}&${pair}`)).toEqual(before === after ? named : []);
  });

  it.each([
    [`${URL}&pgbouncer=true&PORT=1`, {}, [/^pgbouncer /, /^PORT /]],
    [
      `${URL}&options=-c%20statement_timeout%3D5%20--statement-timeout=1`,
      {},
      [/statement_timeout/, /statement_timeout/],
    ],
    [`${URL}&password=a+b#c`, {}, [/"\+"/, /"#"/]],
    [URL, { PGCONNECT_TIMEOUT: '2' }, [/^PGCONNECT_TIMEOUT /]],
    [`${URL}&channel_binding=prefer&target_session_attrs=read-write`, { PGTARGETSESSIONATTRS: 'standby' }, []],
    ['postgres://lk:a#b+c@127.0.0.1/app', {}, []],
  ])('is said for %s with %j', (url, variables, patterns) => {
    expect(ignored(url, variables)).toEqual(patterns.map((pattern) => expect.stringMatching(pattern)));
  });

  it('is said without any value', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...KEYWORDS.filter((pair) => !pair.startsWith('port'))),
        fc.string(),
        (pair, rest) => {
          const url = `${URL}&${pair.split('=')[0]}=s3cret${encodeURIComponent(rest.replaceAll(',', ''))}&s3cret@db`;
          expect(ignored(url).join()).not.toContain('s3cret');
        },
      ),
    );
  });
});
