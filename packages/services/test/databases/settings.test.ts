import { maskArguments, maskValue, parseServerSettings } from '@systole/cib';
import { expect, test } from 'vitest';
import { settingProblems } from '../../src/databases/settings.ts';
import { withoutSecrets } from '../../src/definition/differences.ts';
import { partialRequest } from '../../src/definition/request.ts';

test.for([
  ['postgresql', 'FSync=off', 'could lose acknowledged writes'],
  ['postgresql', 'synchronous_commit=local', 'could lose acknowledged writes'],
  ['postgresql', 'include_dir=/tmp', 'own configuration file'],
  ['postgresql', 'work_mem=1MB WORK_MEM=2MB', 'the same setting'],
  ['postgresql', 'synchronous_commit=remote_apply wal_level=logical auto_explain.log_analyze=on', undefined],
  ['mariadb', 'sync-binlog=0', 'could lose acknowledged writes'],
  ['mariadb', 'skip_log_bin=1', 'manages replication'],
  ['mariadb', 'loose_sync_binlog=0', 'not the name'],
  ['mariadb', 'skip_name_resolve=on innodb_buffer_pool_size=4G', undefined],
  ['redis', 'slaveof=other', 'manages replication'],
  ['redis', 'user.systole=off', 'could no longer connect'],
  ['redis', 'requirepass=', 'could no longer connect'],
  ['redis', 'maxmemory=1\u001B', 'control character'],
  ['redis', 'requirepass=a user.shop=on save=', undefined],
] as const)('%s with %j: %s', ([kind, text, problem]) => {
  const expected = problem === undefined ? [] : [expect.stringContaining(problem)];
  expect(settingProblems(kind, parseServerSettings(text))).toEqual(expected);
});

test('secrets are masked in every form, and a mask keeps the stored value', () => {
  const settings = {
    'user.shop': 'on >Hush ~*',
    requirepass: 'Hush',
    hook: 'curl https://a:Hush@b/',
    maxmemory: '1gb',
  };
  const current = { database: 'redis', ip: ['10.0.0.1'], settings } as const;
  const masked = withoutSecrets(current);
  const shown = [
    masked,
    maskValue('server-settings', "maxmemory=1gb requirepass=Hush user.shop='on >Hush ~*'"),
    maskArguments([
      'service',
      'set',
      'db',
      '--setting',
      'user.shop=on >Hush',
      '--setting=user.b=>Hush',
      '--setting',
      'maxmemory=1gb',
    ]),
  ].map((one) => JSON.stringify(one));
  for (const text of shown) expect([text.includes('Hush'), text.includes('1gb')]).toEqual([false, true]);
  const changed = partialRequest('db', current, { settings: { ...masked.settings, maxmemory: '2gb' } });
  expect(changed.definition.settings).toEqual({ ...settings, maxmemory: '2gb' });
});
