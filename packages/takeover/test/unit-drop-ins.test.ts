import { expect, test } from 'vitest';
import { translateDropIns } from '../src/unit-drop-ins.ts';

const translate = (text: string) => translateDropIns([{ path: 'vendor.conf', text }]);

test('dependencies and limits are copied, without the units of the old cluster', () => {
  const unit =
    '[Unit]\nDescription=x\n#Wants=no.service\nWants = a.service \\\n corosync.service b.service\nAfter=sbd.service\n';
  expect(translate(`${unit}[Service]\nLimitNOFILE=20000\n`)).toMatchObject({
    dependencies: ['Wants=a.service b.service'],
    limits: ['LimitNOFILE=20000'],
    findings: [{ level: 'known', about: 'vendor.conf' }],
  });
});

test('every other setting is named, without a value that may be secret', () => {
  const { dependencies, limits, findings } = translate(
    '[Unit]\nRequires=a.service\n[Service]\nExecStartPre=/bin/sleep 60\nEnvironment=TOKEN=secret\nLimitRTPRIO=0',
  );
  expect([...dependencies, ...limits]).toEqual(['Wants=a.service']);
  expect(findings.filter(({ level }) => level === 'different').map(({ text }) => text)).toEqual([
    'vendor.conf: Requires=a.service becomes Wants=, so systoled also runs without it',
    'vendor.conf: ExecStartPre= is not copied',
    'vendor.conf: Environment= is not copied',
    'vendor.conf: LimitRTPRIO= is not copied',
  ]);
});
