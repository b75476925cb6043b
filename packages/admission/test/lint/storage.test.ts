import { allPrimitives } from '@systole/cib';
import { expect, test } from 'vitest';
import { configured } from '../../../diagnostics/test/support.ts';
import { lint } from '../../src/lint/lint.ts';
import { lintDrbd } from '../../src/lint/storage.ts';

const monitor = 'op monitor interval=20s\n';
const dlm = `primitive dlm ocf:pacemaker:controld ${monitor}`;
const mount = (type: string): string => `primitive data Filesystem params fstype=${type} ${monitor}`;
const containing = (texts: readonly string[]): unknown =>
  texts.map((text) => ({ text: expect.stringContaining(text) as string }));

test.for([
  [`${dlm}${mount('gfs2')}property no-quorum-policy=freeze`, []],
  [mount('ext4'), []],
  [mount('gfs2'), ['gfs2 requires a lock manager']],
  [mount('ocfs2'), ['o2cb']],
  [`${dlm}property stonith-enabled=false`, ['while fencing is disabled', 'loss of quorum']],
] as const)('shared locks in %j: %j', ([script, texts]) => {
  const found = lint(configured(script), 0).filter(({ id }) => id !== undefined);
  expect(found.map(({ text }) => ({ text }))).toEqual(containing(texts));
});

const section = (options: Readonly<Record<string, string>>): string =>
  `<section>${Object.entries(options)
    .map(([name, value]) => `<option name="${name}" value="${value}"/>`)
    .join('')}</section>`;

test.for([
  [8, {}, []],
  [9, {}, ['handler for DRBD 8']],
  [8, { fencing: 'dont-care' }, ['neither fencing nor quorum']],
  [8, { fencing: 'dont-care', quorum: 'majority' }, []],
  [8, { 'allow-two-primaries': 'yes' }, ['two primaries']],
] as const)('DRBD %i with %j over its common options: %j', ([major, own, texts]) => {
  const common = section({ fencing: 'resource-only', 'fence-peer': '/usr/lib/drbd/crm-fence-peer.sh' });
  const xml = `<config><common>${common}</common><resource name="db">${section(own)}</resource></config>`;
  const { resources } = configured('primitive copy ocf:linbit:drbd params drbd_resource=db');
  const found = lintDrbd(allPrimitives(resources), () => ({ major, xml }));
  expect(found.map(({ text }) => ({ text }))).toEqual(containing(texts));
});
