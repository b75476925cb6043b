/** Which data directories `ocf:systole:pgsql` replaces without keeping them. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from 'vitest';

/** `page` prints a catalog's page with one row, which consists of four 16-bit words. */
const script = `data=$(mktemp -d); trap 'rm -r "$data"' EXIT; cd "$data"
words() { for word; do printf "$(printf '\\\\%o' $((word % 256)) $((word / 256)))"; done; }
page() { words 0 0 0 0 0 0 32 0 0 0 0 0 0 0 $((32768 + 32)) 64 0 0 0 0 0 0 0 0 0 0 0 24 "$@"; head -c 8128 /dev/zero; }
mkdir -p base/5 global pg_tblspc; page 10 0 65535 0 >global/1260; page 1255 0 13000 0 >base/5/2608
echo row >base/5/2619; touch base/5/2613 base/5/13400_fsm base/5/pg_filenode.map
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
  ['page 16384 0 0 0 >>global/1260', 'used'],
  ['page 1255 0 16390 0 >>base/5/2608', 'used'],
  ['page 1255 0 7 1 >>base/5/2608', 'used'],
  ['rm global/1260', 'used'],
  ['rm -r base', 'used'],
  ["state='in production'", 'used'],
  ['primary_id=1', 'unused'],
  ['primary_id=1 record=1:0', 'used'],
  ['record=2:0', 'unused'],
] as const)('after "%s", a new data directory is %s', ([change, expected]) => {
  const evidence = join(import.meta.dirname, '../../agents/pgsql/evidence.sh');
  expect(spawnSync('sh', ['-c', script, 'sh', evidence, change], { encoding: 'utf8' }).stdout).toBe(`${expected}\n`);
});
