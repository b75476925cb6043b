import type { CertificateRow, StatusReport, VersionRow } from '@systole/api';
import { expect, test } from 'vitest';
import { installationFindings, versionFindings } from '../../src/findings/service-versions.ts';

const dayMs = 86_400_000;
const codes = (report: Partial<StatusReport>): readonly string[] =>
  versionFindings(report, 0).map(({ level, code }) => `${level} ${code}`);

const certificate = (node: string, leftDays: number, lifeDays = 90, subject = 'shop'): CertificateRow => ({
  service: 'web',
  node,
  port: 443,
  subject,
  fingerprint: `${subject} ${leftDays}`,
  validFrom: (leftDays - lifeDays) * dayMs,
  validTo: leftDays * dayMs,
});

test.for<readonly [readonly CertificateRow[], readonly string[]]>([
  [[certificate('n1', 30), certificate('n2', 30)], []],
  [[certificate('n1', 89), certificate('n2', 30)], ['warning certificate.differs']],
  [[certificate('n1', 89, 90, 'n1'), certificate('n2', 30, 90, 'n2')], []],
  [[certificate('n1', 13)], ['warning certificate.expiring']],
  [[certificate('n1', 3, 6)], []],
  [[certificate('n1', 89), certificate('n2', -1)], ['error certificate.expiring']],
])('certificates %#', ([certificates, expected]) => {
  expect(codes({ certificates })).toEqual(expected);
});

const row: VersionRow = { service: 'web', kind: 'files', node: 'n2', current: 'b', version: 'b', state: 'ready' };
const saved = { directory: '/copies', version: 'b' };

test.for<readonly [Partial<VersionRow>, readonly string[]]>([
  [{ state: 'untested' }, []],
  [{ state: 'unknown', version: 'a' }, []],
  [{ state: 'updating', version: 'a' }, ['warning version.behind']],
  [{ state: 'untested', awaits: 'restart' }, ['warning version.behind']],
  [{ state: 'failed', version: 'a', problem: 'no space' }, ['warning version.failed']],
  [{ state: 'updating', version: 'a', isChanging: true }, []],
  [{ drift: { paths: ['/etc/a'], count: 1 } }, ['warning files.drift']],
  [{ drift: { paths: ['/etc/a'], count: 1 }, isChanging: true }, ['warning files.drift']],
  [{ drift: { paths: ['/etc/a'], count: 1 }, state: 'failed', loss: 'no mount' }, ['warning files.lost']],
  [{ saved: { ...saved, reason: 'edited' } }, ['warning files.replaced']],
  [{ saved: { ...saved, reason: 'existing' } }, []],
])('a node that reports %j', ([changes, expected]) => {
  expect(codes({ versions: [{ ...row, ...changes }] })).toEqual(expected);
});

test('edits on several nodes must be merged before a publish', () => {
  const versions = ['n1', 'n3'].map((node) => ({ ...row, node, drift: { paths: ['/etc/a'], count: 1 } }));
  const advice = expect.stringContaining('the edits on n1, n3 may differ. Merge');
  expect(installationFindings({ versions })).toMatchObject([{ advice }, { advice }]);
});

test("what may be a service's data is never to be discarded with --force", () => {
  const drifted = { ...row, drift: { paths: ['/etc/a'], count: 1 } };
  const [edit, data] = [drifted, { ...drifted, mayBeData: true as const }].map((one) =>
    installationFindings({ versions: [one] }),
  );
  expect(edit?.[0]?.advice).toContain('--force');
  expect(data?.[0]?.advice).toMatch(/^if web has written these files(?!.*force)/);
});
