/** The status as one line for monitoring plugins: `OK: …`, `WARNING: …` or `CRITICAL: …`. */
import type { StatusReport } from '@systole/api';
import { printableValues } from '@systole/kernel';
import { findingText } from './format.ts';
import { isFailureIgnored } from './running.ts';
import { statusFindings } from './findings.ts';

export function simpleStatus(rawReport: StatusReport, now: number): string {
  const report = printableValues(rawReport);
  const found = statusFindings(report, now).filter(({ level }) => level !== 'note');
  const online = report.nodes.filter((node) => node.state === 'online').length;
  const running = report.resources.filter(
    (resource) => resource.nodes.length > 0 && !isFailureIgnored(resource),
  ).length;
  const counts = `${online} of ${report.nodes.length} nodes online, ${running} resource instances running`;
  const [worst] = found;
  if (worst === undefined) return `OK: ${counts}`;
  const word = worst.level === 'error' ? 'CRITICAL' : 'WARNING';
  return `${word}: ${found.map(findingText).join('; ')} (${counts})`;
}
