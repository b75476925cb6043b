/** The check before a restart or a setup, with real certificates and a script in place of the server. */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { serverOf } from '@systole/machine/postgresql/local-server';
import { startupErrors } from '@systole/machine/postgresql/startup-check';
import { expect, test } from 'vitest';
import { needs, skipIf } from '../../../test/support/needs.ts';

const refusal = [expect.stringMatching(/own\.pem, which is signed with Ed25519 or Ed448; .*RSA or ECDSA$/)];

test.for([
  ['ed25519', 'on', {}, refusal],
  ['ed448', 'on', {}, refusal],
  ['ec -pkeyopt ec_paramgen_curve:P-256', 'on', {}, []],
  ['ed25519', 'off', {}, []],
  ['ed25519', 'on', { require_tls: 'false' }, []],
  ['ed25519', 'on', { primary_conninfo_opt: 'sslmode=verify-full channel_binding=disable' }, []],
] as const)(
  'a certificate of type %s, with ssl = %s and %j',
  skipIf(needs('root', 'runuser', 'openssl').unmet),
  ([key, ssl, parameters, errors]) => {
    using work = mkdtempDisposableSync(join(tmpdir(), 'systole-pgsql-'));
    const request = `req -x509 -newkey ${key} -nodes -subj /CN=db -keyout key.pem -out own.pem`;
    execFileSync('openssl', request.split(' '), { cwd: work.path, stdio: 'pipe' });
    const files = { postgres: `[ "$2" = ssl ] && echo ${ssl} || echo own.pem`, psql: 'cat >/dev/null' };
    for (const [name, text] of Object.entries(files))
      writeFileSync(join(work.path, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    writeFileSync(join(work.path, 'PG_VERSION'), '15\n');
    const all = { pgctl: `${work.path}/pg_ctl`, pgdata: work.path, pgdba: 'root', require_tls: 'true', ...parameters };
    expect(startupErrors(serverOf(new Map(Object.entries(all))))).toEqual(errors);
  },
);
