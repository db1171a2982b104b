import { execFileSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { writeConfigFile } from '../index.js';

it('PyYAML reads an export as the same values', { tags: ['pyyaml'] }, () => {
  const values = {
    small: 1e-7,
    large: -1e21,
    'a\x7f': ['\x7f', 'a\x85b', '\u2028', '\uffff', '=', '1e-7', 'no', '0644'],
  };
  const input = writeConfigFile(new Map(Object.entries(values)), 'yaml');
  const script = 'import json, sys, yaml; print(json.dumps(yaml.safe_load(sys.stdin.buffer)))';
  expect(JSON.parse(execFileSync('/usr/bin/python3', ['-c', script], { input, encoding: 'utf8' }))).toEqual(values);
});
