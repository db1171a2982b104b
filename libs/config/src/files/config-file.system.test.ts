import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CONFIG_FORMATS, MAX_CONFIG_FILE_BYTES, type ConfigFormat } from '@latchkey/contracts';
import { ConfigFileError, formatOfFileName, readConfigFile, writeConfigFile } from './index.js';

const RUNS = { seed: 35, numRuns: 300 };

function read(format: ConfigFormat, content: string | Buffer, current = {}, documents?: number[]) {
  const file = { name: 'app', format, bytes: Buffer.from(content), documents };
  const { settings, warnings } = readConfigFile(file, new Map(Object.entries(current)));
  return { values: Object.fromEntries(settings), warnings };
}
const write = (format: ConfigFormat, values: object) => writeConfigFile(new Map(Object.entries(values)), format);

describe.each([
  ['json', '{\n// note\n"city": "Köln",\n"url": "${HOST}//x",\n}\n'],
  ['yaml', '---\n# note\ncity: Köln\nurl: ${HOST}//x\n---\n'],
  ['toml', '# note\ncity = "Köln"\nurl = "${HOST}//x"\n'],
  ['env', '# note\nexport city = Köln\nurl="${HOST}//x" # note\n'],
  ['properties', '! note\ncity: Köln\nurl=${HOST}\\\n  //x\n'],
] as const)('a %s file', (format, text) => {
  it.each([
    ['UTF-8', text],
    ['UTF-8 with a BOM', `\uFEFF${text}`],
    ['CRLF', text.replaceAll('\n', '\r\n')],
    ['CR', text.replaceAll('\n', '\r')],
    ['UTF-16 LE', Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['UTF-16 BE', Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
  ])('reads the same when saved as %s', (_, content) => {
    expect(read(format, content)).toEqual({ values: { city: 'Köln', url: '${HOST}//x' }, warnings: [] });
  });

  it.each(['latin1', 'utf16le'] as const)('is refused when saved as %s without a byte order mark', (encoding) => {
    expect(() => read(format, Buffer.from(text, encoding))).toThrow(/^app:\d: .*save the file as UTF-8$/);
  });

  it('gives settings or a ConfigFileError after any edit', async () => {
    await fc.assert(
      fc.property(fc.nat(text.length), fc.nat(5), fc.string(), (at, cut, inserted) => {
        try {
          read(format, text.slice(0, at) + inserted + text.slice(at + cut));
        } catch (error) {
          expect(error).toBeInstanceOf(ConfigFileError);
        }
      }),
      RUNS,
    );
  });
});

describe('reading', () => {
  it.each([
    ['HTTP_PROXY=1\nhttp_proxy=2', { HTTP_PROXY: '' }, { HTTP_PROXY: '1', http_proxy: '2' }],
    ['HTTP_PROXY=1\nhttp_proxy=2', { http_proxy: '' }, { HTTP_PROXY: '1', http_proxy: '2' }],
    ['A_B=1\na_b=2', { 'a-b': '' }, { 'a-b': '1', a_b: '2' }],
    ['A_B=1', { 'a-b': '', 'a.b': '' }, { A_B: '1' }],
  ])('gives each name of %j a key of its own, beside %j', (text, current, values) => {
    expect(read('env', text, current).values).toEqual(values);
  });

  it('finds a value of YAML 1.1 early in a long list', () => {
    expect(() => read('yaml', `%YAML 1.1\n---\na: [1:30${', 1'.repeat(9_000)}]`)).toThrow('1:30 is 90');
  });

  it.each([
    ['yaml', 'a: {b: {c: 1}, d: [{e: 2}], f: {}, g: null}', { 'a/b/c': 1, 'a/d': [{ e: 2 }], 'a/f': {}, 'a/g': null }],
    ['yaml', 'a: &a {x: 1, y: 2}\nb: {<<: *a, y: 3}', { 'a/x': 1, 'a/y': 2, 'b/x': 1, 'b/y': 3 }],
    ['yaml', 'a.b: 1\na: {b: .5}\n1.10: 2024-01-02', { 'a.b': 1, 'a/b': 0.5, '1.10': '2024-01-02' }],
    ['yaml', 'labels: {example.org/tier: web}', { labels: { 'example.org/tier': 'web' } }],
    ['json', '{"__proto__": {"a": 1}}', { '__proto__/a': 1 }],
    ['toml', 'a.b = 0xff\n"c.d" = 1_000\ninf = "nan"', { 'a/b': 255, 'c.d': 1000, inf: 'nan' }],
    [
      'toml',
      'at = [2024-01-02 03:04:05.123456+01:00, 07:00:00]',
      { at: ['2024-01-02 03:04:05.123456+01:00', '07:00:00'] },
    ],
    ['env', `A="x\ny"\nB='C:\\temp\\'\nC=\nD=007`, { A: 'x\ny', B: 'C:\\temp\\', C: '', D: '007' }],
    ['properties', 'a=1\n#---\nspring.profiles.active=x\na=2', { a: '2', 'spring.profiles.active': 'x' }],
    [
      'yaml',
      '%YAML 1.1\n---\non: [007, "no", !!str 0644, ., 2024-01-02, n]',
      { on: [7, 'no', '0644', '.', '2024-01-02', 'n'] },
    ],
  ] as const)('%s: %j', (format, text, values) => {
    expect(read(format, text).values).toEqual(values);
  });

  it.each([
    ['json', '{\n"id": 1234567890123456789}', 'app:2: the number 1234567890123456789 cannot be stored exactly'],
    ['json', '{"a": 1,\n"a": 2}', 'app:2: duplicate key "a"'],
    ['json', '{"a": 1\n"b": 2}', 'app:2: invalid JSON: comma expected'],
    ['json', '[1]', 'app:1: the top level must be a map'],
    ['toml', 'a = 1\nd = 2023-02-30', 'app:2: invalid TOML'],
    ['yaml', 'a: 1\nb: .inf', 'app:2: the number .inf'],
    ['yaml', 'a: 1\na: 2', 'app:2: duplicate key'],
    ['yaml', '%YAML 1.1\n---\na: 0644', 'app:3: 0644 is 420 in YAML 1.1 and 644 in 1.2'],
    ['yaml', '%YAML 1.1\n---\na: [{b: 22:22}]', 'app:3: 22:22 is 1342 in YAML 1.1'],
    ['yaml', '%YAML 1.1\n---\na: Off', 'app:3: Off is false in YAML 1.1'],
    ['yaml', '%YAML 1.1\n---\na: 0o17', 'app:3: 0o17 is "0o17" in YAML 1.1'],
    ['properties', 'a=1\n#---\nspring.config.activate.on-profile=dev\nb=2', 'app:2: the line starts another document'],
    ['yaml', 'a: 1\nb: !vault x', 'app:2: invalid YAML: Unresolved tag'],
    ['yaml', 'a: 1\nb: *c', 'app:2: the anchor &c is not defined'],
    ['yaml', 'a:\n\u00A0 b: 1', 'app:2: the line is indented with a no-break space'],
    ['yaml', 'a: &a {b: *a}', 'nested deeper than 64 levels'],
    ['yaml', 'a: 1\n---\na: 2', 'app:2: the file has 2 YAML documents'],
    ['yaml', Buffer.from('a: 1\nb: Köln', 'latin1'), 'app:2: the text is not valid UTF-8'],
    ['toml', 'a = 1\nb = [9223372036854775807]', 'app:2: the number 9223372036854775807'],
    ['toml', 'a = 1\nb = nan', 'app:2: the number nan'],
    ['toml', 'a =\u00A01', 'the line contains a no-break'],
    ['toml', 'a = 1\na = 2', 'app:2: invalid TOML'],
    ['env', 'A=1\nB 2', 'app:2: expected NAME=value'],
    ['env', 'A=1\nB="x\nC="y"', 'app:2: the value of B lacks its closing quote'],
    ['properties', 'a=1\nb=C:\\users', 'app:2: \\u must be followed'],
    ['properties', 'a=1\n=2', 'app:2: the key is empty'],
  ] as const)('refuses %s: %j', (format, text, message) => {
    expect(() => read(format, text)).toThrow(message);
  });

  it.each([
    ['yaml', 'version: 1.10', 'app:1: 1.10 is read as a number'],
    ['json', '{"a/b": 1, "a": {"b": 2}}', '"a/b" is given twice'],
    ['yaml', 'a:\n  -x\n  -y', 'a list item needs a space'],
    ['yaml', 'a:\n  -x', 'a list item needs a space'],
    ['env', 'export C=1 D=2', 'one assignment on each line'],
    ['yaml', 'debug: off', 'app:1: off is read as text'],
    ['yaml', 'a: 1\ndb:\nb: 2', 'app:2: the value is blank'],
    ['yaml', 'a: #note\n  color: #fff', 'app:2: "#" starts a comment'],
    ['yaml', 'colors:\n  - #fff', 'app:2: "#" starts a comment'],
    ['yaml', 'phone: +4912345', 'app:1: +4912345 is read as a number'],
    ['yaml', 'commit: 1234e56', 'app:1: 1234e56 is read as a number'],
    ['toml', 'a = [\n[1.10]\n]', 'app:2: 1.10 is read as a number'],
    ['yaml', 'title: Order #12', 'app:1: Order ends where "#" starts a comment'],
    ['yaml', 'greeting: {name}', 'app:1: "name" is read as a key with the value null'],
    ['yaml', 'rule: ! admin', 'has lost the "!"'],
    ['yaml', 'max: 1_000', 'app:1: 1_000 is read as text'],
    ['yaml', 'dir: "C:\\new"', 'a backslash starts an escape in the value of "dir"'],
    ['json', '{"dirs": ["C:\\temp"]}', 'a backslash starts an escape in the value of "dirs"'],
    ['toml', 'dir = "C:\\\\app\\bin"', 'a backslash starts an escape in the value of "dir"'],
    ['yaml', 'user: "CORP\\tom"', 'a backslash starts an escape in the value of "user"'],
    ['yaml', 'pattern: "\\bword\\b"', 'a backslash starts an escape in the value of "pattern"'],
    ['json', '{"file": "logs\\new.txt"}', 'a backslash starts an escape in the value of "file"'],
    ['toml', 'share = "\\\\nas\\temp"', 'a backslash starts an escape in the value of "share"'],
    ['env', 'SHARE="\\\\nas\\reports"', 'is a line break in the value of SHARE'],
    ['env', 'FILE="logs\\report.txt"', 'is a line break in the value of FILE'],
    ['env', 'USER="CORP\\nancy"', 'is a line break in the value of USER'],
    ['env', 'A=”secret“', 'typographic quotes'],
    ['env', 'A="x"#c', 'move it before the closing quote'],
    ['properties', 'user=CORP\\tom', 'app:1: a backslash starts an escape'],
    ['properties', 'my key=1', 'white space ends the key "my"'],
    ['env', 'A="a\\"b"', 'the backslash before a quote is part of the value'],
    ['env', 'OPTS=-a \\\nB=1', 'does not join the next line'],
    ['properties', "a='x'", 'the quotes are part of the value'],
    ['properties', 'port=80 # http', '"#" and the text after it are part of the value'],
    ['env', 'DIR="C:\\new"', 'is a line break'],
    ['properties', 'pattern=\\d+', 'app:1: a backslash starts an escape'],
    ['properties', 'dir=..\\temp', 'app:1: a backslash starts an escape'],
    ['properties', 'a\\b=1', 'app:1: a backslash is dropped'],
    ['properties', 'dir=logs\\\nport=1', 'app:1: a backslash joins the next line'],
    ['properties', 'a=1\na/b=2', '"a" is a setting and has settings below it'],
    ['env', 'port=1\nPORT=2', 'the same variable name PORT'],
    ['env', 'PASSWORD=a#b', 'app:1: "#" starts a comment'],
    ['properties', 'a=1\na=2', 'app:2: "a" is given again'],
    ['env', 'A="a"#b"', '"#" starts a comment'],
    ['env', 'A=`date`', 'no command is run'],
    ['env', 'A="at $(date)"', 'no command is run'],
    ['env', 'A=foo\\\nB=1', 'does not join the next line'],
    ['env', 'A="foo \\\nbar"', 'does not join the next line'],
    ['env', 'A="a\\\\b"', 'the backslash is part of the value'],
    ['env', 'A="a\\tb"', 'the backslash is part of the value'],
    ['env', 'A=pa\\$word', 'the backslash is part of the value'],
    ['env', 'A="x\nB=1\nC=12"', 'the value of A includes the next lines'],
    ['env', 'PORT=80 // http', '"//" and the text after it are part of the value'],
    ['yaml', 'a: 1\npw: &abc def', 'app:2: &abc is an anchor'],
    ['yaml', 'l:\n- a\n  - b', 'is read as one text'],
    ['yaml', 'db:\n  host:a\n  port:1', 'a key needs ": "'],
    ['yaml', 'db:\n  host=a', 'a key needs ": "'],
    ['yaml', 'port: 80,', 'remove the last character'],
    ['yaml', 'name: “a”', 'typographic quotes'],
    ['properties', 'name=“a”', 'the quotes are part of the value'],
    ['properties', ';c=2', 'only "#" and "!" start a comment'],
    ['properties', '//d=3', 'only "#" and "!" start a comment'],
    ['properties', 'port=80 ; http', '";" and the text after it are part of the value'],
    ['properties', 'db:host=a', '":" ends the key "db"'],
    ['properties', 'db:\n  host: a', '"db" is empty'],
  ] as const)('warns of %s: %j', (format, text, message) => {
    expect(read(format, text).warnings).toEqual([expect.stringContaining(message)]);
  });

  it.each([
    ['json', '{"on": "false"}', { on: true }, '"on" changes from a boolean to text'],
    ['yaml', 'zip: 12345', { zip: '54321' }, '"zip" changes from text to a number'],
    ['yaml', 'rate: null', { rate: 1 }, '"rate" changes from a number to null'],
    ['toml', 'hosts = "a"', { hosts: ['a'] }, '"hosts" changes from a list to text'],
    ['env', 'HOSTS={}', { hosts: ['a'] }, '"hosts" changes from a list to a map'],
    ['yaml', 'db: {host: a, port: 1}', { db: 'url' }, '"db" is a setting and has settings below it'],
    ['env', 'VERSION="1.10"', { VERSION: 1.9 }, '"VERSION" is a number, so 1.10 is stored as 1.1'],
    ['env', 'http_proxy=b', { HTTP_PROXY: 'a' }, 'http_proxy updates "HTTP_PROXY"'],
    ['properties', 'log.level=warn', { 'log-level': 'info' }, 'the same variable name LOG_LEVEL'],
  ] as const)('warns of %s: %j over %j', (format, text, current, message) => {
    expect(read(format, text, current).warnings).toEqual([expect.stringContaining(message)]);
  });

  it('does not warn of ordinary comments', () => {
    expect(read('yaml', 'a:\n  b: x # note\n  c: y\n    #d: z\n  e: 80 #http\n').warnings).toEqual([]);
  });

  it.each([
    [
      'env',
      'A=C:\\temp\\\nB="C:\\temp"\nC=\'$(date) \\$\'\nD=`"it\'s"`\nE="a" #note\nF="AQAB\nAB==\n"\nG=\\\\host\\c$',
    ],
    [
      'yaml',
      'a: &a x\nb: *a\nc: &unused {d: 1}\ne: x - y\nf:\n  http://x\ng: a:b c=d\nh: long\n  text\ni:\n  - A=1\n  - db:5432',
    ],
    ['env', 'A="one\\ntwo"\nB="a.example.com\\nb.example.com"\nC="Hello,\\r\\nworld"\nD="GET\\nPUT"'],
    ['json', '{"a": "id\\tname", "b": "\\u001b[1m", "c": "\\r", "d": "NOTE\\nsee the manual"}'],
    ['properties', 'a=x\\ \nb=one\\ntwo'],
    ['properties', 'a: b=c\nd=x;y\ne=http://x\nf=\ng:1'],
  ] as const)('does not warn of ordinary %s', (format, text) => {
    expect(read(format, text).warnings).toEqual([]);
  });

  it('does not warn of command-line options or a leap day', () => {
    expect(read('yaml', 'a: -x -y\nb:\n  - -z').warnings).toEqual([]);
    expect(read('env', 'A=-Da=1 -Db=2').warnings).toEqual([]);
    expect(read('toml', 'a = 2024-02-29').warnings).toEqual([]);
  });

  it('does not warn of a clash that was there before, or whose other key is pruned', () => {
    const current = { a: 1, 'a/b': 2, A: 3 };
    expect(read('json', JSON.stringify(current), current).warnings).toEqual([]);
    const file = { name: 'app', format: 'yaml', bytes: Buffer.from('a: {c: 1}'), prune: true } as const;
    expect(readConfigFile(file, new Map(Object.entries(current))).warnings).toEqual([]);
  });

  it('takes TOML keys and table names that look like numbers as written', () => {
    expect(read('toml', '[1.10]\na = 1\n[[inf]]\n[9007199254740992000]\n007 . b = 2')).toEqual({
      values: { '1/10/a': 1, inf: [{}], '9007199254740992000/007/b': 2 },
      warnings: [],
    });
  });

  it('keeps a section that a later YAML document leaves blank, and warns if it is replaced', () => {
    const text = 'a: {b: {c: 1}}\n---\na:\n  b:\n---\na: null';
    expect(read('yaml', text, {}, [1, 2])).toEqual({ values: { 'a/b/c': 1 }, warnings: [] });
    expect(read('yaml', text, {}, [1, 3])).toEqual({
      values: { a: null },
      warnings: [expect.stringContaining('replaces the whole section "a"')],
    });
  });

  it('refuses files that are too large, too deep, or expand without bound', () => {
    expect(() => read('env', '#'.repeat(MAX_CONFIG_FILE_BYTES + 1))).toThrow('the limit is 1572864');
    const deep = '['.repeat(10_000) + ']'.repeat(10_000);
    expect(() => read('json', `{"a": ${deep}}`)).toThrow(ConfigFileError);
    expect(() => read('yaml', `a: ${deep}`)).toThrow(ConfigFileError);
    expect(() => read('toml', `a = ${deep}`)).toThrow(ConfigFileError);
    const aliases = Array.from({ length: 40 }, (_, n) => `a${n + 1}: &a${n + 1} [*a${n}, *a${n}]`);
    expect(() => read('yaml', ['a0: &a0 x', ...aliases].join('\n'))).toThrow(ConfigFileError);
  });

  it('merges the chosen YAML documents in order', () => {
    const text = 'a: {x: 1, y: 1}\n---\na: {x: 2}\n---\na: {y: 3}';
    expect(read('yaml', text, {}, [1, 3]).values).toEqual({ 'a/x': 1, 'a/y': 3 });
    expect(() => read('yaml', text, {}, [4])).toThrow('there is no document 4');
  });

  it('keeps the key and type of an existing setting', () => {
    expect(read('env', 'LIMITS_MAX=6', { 'limits/max': 5 }).values).toEqual({ 'limits/max': 6 });
    expect(read('yaml', 'limits: {max: 6}', { limits: { max: 5 } }).values).toEqual({ limits: { max: 6 } });
  });

  it('knows the format from the file name', () => {
    const names = ['.env.production', 'a.json/App.YML', 'x.env.toml', 'json'];
    expect(names.map(formatOfFileName)).toEqual(['env', 'yaml', 'toml', undefined]);
  });
});

describe('writing', () => {
  const text = fc.oneof(
    fc.string({ unit: fc.constantFrom(...'a1 \t\n\r"\'\\#=:$ö\u00A0\u2028\u0001'.split(''), '😀') }),
    fc.string({ unit: 'binary', maxLength: 4 }),
    fc.string({ unit: 'binary-ascii', maxLength: 4 }),
    fc.string({
      unit: fc.constantFrom(...'019._:-+eExobT '.split(''), '\x7f', '\x85', '\ufeff', '\uffff'),
      maxLength: 6,
    }),
    fc.constantFrom('no', 'null', '1.10', '<<', '2024-01-02', '__proto__', '=', '~', '---', '#---', 'inf', '%YAML 1.1'),
    fc.constantFrom('2024-01-02 03:04:05.', '2024-1-2T3:04:05 +35', '1:30', '0o7', '1_0', '.', '._', '0x_', 'export a'),
  );
  const key = fc
    .array(fc.oneof(fc.constantFrom('a', 'b'), text), { minLength: 1, maxLength: 3 })
    .map((names) => names.join('/') || 'a');
  const number = fc.oneof(
    fc.maxSafeInteger(),
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.constantFrom(1e-7, 1e18, 1e21),
  );
  const leaf = fc.oneof(text, number, fc.jsonValue({ maxDepth: 2 }));
  const value = fc.oneof(leaf, leaf, fc.array(leaf, { maxLength: 3 }), fc.dictionary(text, leaf, { maxKeys: 3 }));
  const settings = fc.dictionary(key, value, { maxKeys: 4 }).map((values) => JSON.parse(JSON.stringify(values)));

  it.each(CONFIG_FORMATS)('%s is stable, and reads back as the same settings', async (format) => {
    await fc.assert(
      fc.property(settings, (values) => {
        let written;
        try {
          written = write(format, values);
        } catch (error) {
          fc.pre(!(error instanceof ConfigFileError && (format === 'env' || format === 'toml')));
          throw error;
        }
        expect(read(format, written, values).values).toEqual(values);
        expect(write(format, Object.fromEntries(Object.entries(values).reverse()))).toBe(written);
      }),
      RUNS,
    );
  });

  it('PyYAML reads the YAML export as JSON readers read the JSON export', { tags: ['pyyaml'] }, async () => {
    const samples = await fc.sample(settings, RUNS);
    const script =
      'import json, sys, yaml; print(json.dumps([yaml.safe_load(text) for text in json.load(sys.stdin.buffer)]))';
    const input = JSON.stringify(samples.map((values) => write('yaml', values)));
    const trees = JSON.parse(
      execFileSync('/usr/bin/python3', ['-c', script], { input, encoding: 'utf8', maxBuffer: Infinity }),
    );
    for (const [index, values] of samples.entries()) expect(trees[index]).toEqual(JSON.parse(write('json', values)));
  });

  it.each(['json', 'yaml', 'properties'] as const)('%s keeps a lone surrogate', (format) => {
    expect(read(format, Buffer.from(write(format, { k: '\ud800' }))).values).toEqual({ k: '\ud800' });
  });

  it.each(['variable', 'stored'] as const)(
    'env with %s names reads back, also for keys that share a variable name',
    async (names) => {
      const keys = fc.subarray(['a_b', 'A_b', 'a-b', 'a.b', 'a/b', 'apiKey', 'HTTP_PROXY', 'http_proxy']);
      await fc.assert(
        fc.property(keys, (chosen) => {
          const values = Object.fromEntries(chosen.map((each) => [each, each]));
          const written = writeConfigFile(new Map(Object.entries(values)), 'env', names);
          expect(read('env', written, values).values).toEqual(values);
        }),
      );
    },
  );

  it('refuses what a format cannot hold', () => {
    expect(() => write('env', { k: '\ud800' })).toThrow('lone surrogate');
    expect(() => write('toml', { k: ['\ud800'] })).toThrow('lone surrogate');
    expect(() => write('toml', { k: { '\ud800': 1 } })).toThrow('lone surrogate');
    expect(() => write('toml', { 'a/b': null })).toThrow('"a/b" is null');
    expect(() => write('env', { 'a/b': 1, A_B: 2 })).toThrow('would both be named A_B');
    expect(() => write('env', { a: "it's $(date)" })).toThrow('cannot be quoted safely');
  });
});
