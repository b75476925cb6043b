import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { readConfig, replaceConfig, replaceHba } from '../src/postgresql/config-files.ts';

const server = { owner: 'nobody' };
const rules = 'local all all peer\n';
const edited = `${rules}host all all samenet scram-sha-256\n`;

describe.skipIf(process.geteuid?.() !== 0)("PostgreSQL's configuration files", () => {
  let root = '';
  const at = (name: string): string => join(root, name);
  beforeEach(() => {
    root = mkdtempSync('/tmp/systole-pg-config-');
    chmodSync(root, 0o755);
    mkdirSync(at('main'));
    writeFileSync(at('main/pg_hba.conf'), rules, { mode: 0o440 });
    execFileSync('chown', ['-R', server.owner, at('main')]);
    writeFileSync(at('other'), 'unrelated\n', { mode: 0o644 });
  });
  afterEach(() => rmSync(root, { recursive: true }));

  test('keep their owner and mode', () => {
    writeFileSync(at('shared.conf'), rules, { mode: 0o644 });
    for (const path of [at('main/pg_hba.conf'), at('shared.conf')]) {
      const { uid, mode } = statSync(path);
      replaceHba(server, path, edited);
      expect([readConfig(server, path), statSync(path).uid, statSync(path).mode]).toEqual([edited, uid, mode]);
    }
  });

  test("do not lead to changes in root's files", () => {
    for (const name of ['pg_hba.conf.new', 'start.conf', 'linked.conf']) symlinkSync(at('other'), at(`main/${name}`));
    replaceHba(server, at('main/pg_hba.conf'), edited);
    replaceConfig(server, at('main/start.conf'), 'disabled\n');
    expect(() => replaceHba(server, at('main/linked.conf'), edited)).toThrow('not a valid pg_hba.conf');
    expect([readFileSync(at('other'), 'utf8'), statSync(at('other')).uid]).toEqual(['unrelated\n', 0]);
    expect(readConfig(server, at('main/start.conf'))).toBe('disabled\n');
  });

  test("are read with the permissions of the server's user", () => {
    chmodSync(at('other'), 0o600);
    expect(() => readConfig(server, at('other'))).toThrow('Permission denied');
  });
});
