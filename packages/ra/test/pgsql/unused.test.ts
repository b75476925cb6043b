/** Which data directories `ocf:systole:pgsql` replaces without keeping them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const script = `data=$(mktemp -d); trap 'rm -r "$data"' EXIT; cd "$data"
mkdir -p base/5 pg_tblspc; echo row >base/5/2619; touch base/5/2613 base/5/13400_fsm base/5/pg_filenode.map
state='shut down' system_id=1 primary_id=2
read_record() { [ -n "$record" ]; }
control_value() { echo "$state"; }
. "$1"; eval "$2"; if is_unused; then echo unused; else echo used; fi`;

test.for([
  [':', 'unused'],
  ['mkdir base/16384', 'used'],
  ['touch base/5/16390', 'used'],
  ['ln -s /missing pg_tblspc/16385', 'used'],
  ['echo object >base/5/2613', 'used'],
  ['rm -r base', 'used'],
  ["state='in production'", 'used'],
  ['primary_id=1', 'unused'],
  ['primary_id=1 record=1:0', 'used'],
  ['record=2:0', 'unused'],
] as const)('after "%s", a new data directory is %s', ([change, expected]) => {
  const evidence = join(import.meta.dirname, '../../agents/pgsql/evidence.sh');
  expect(spawnSync('sh', ['-c', script, 'sh', evidence, change], { encoding: 'utf8' }).stdout).toBe(`${expected}\n`);
});
