/**
 * `systole takeover watch`: compares both policy engines whenever Pacemaker's CIB changes, and reports new differences.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { durationArgument } from '../../shell/arguments.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus } from '../../shell/failure.ts';
import { interruptible } from '../../shell/interrupt.ts';
import { findingJson, type TakeoverFinding } from '@systole/takeover/finding';
import { withAdvice } from '@systole/kernel';
import { findingsOf, pacemakersOwn } from './check.ts';

/**
 * The CIB is polled frequently. An unchanged CIB is still compared periodically, because date rules and failure
 * timeouts change decisions.
 */
const POLL_INTERVAL_MS = 2000;
const AGAIN_MS = 60_000;

export async function watch(context: Context, [text]: readonly string[]): Promise<number> {
  const end = text === undefined ? Infinity : performance.now() + durationArgument(text, 'takeover watch');
  const known = new Map<string, TakeoverFinding>();
  let [seen, askedAt, questions] = ['', -Infinity, 0];
  while (performance.now() < end) {
    const { xml } = pacemakersOwn();
    const digest = createHash('sha256').update(xml).digest('hex');
    if (digest !== seen || performance.now() - askedAt > AGAIN_MS) {
      [seen, askedAt, questions] = [digest, performance.now(), questions + 1];
      for (const finding of await findingsOf(context, xml)) {
        const key = JSON.stringify([finding.level, finding.about]);
        if (finding.level === 'known' || known.has(key)) continue;
        known.set(key, finding);
        if (!context.isJson) context.remark(`${new Date().toISOString()} ${withAdvice(finding)}`);
      }
    }
    await interruptible(sleep(Math.min(POLL_INTERVAL_MS, Math.max(0, end - performance.now()))), 'nothing was changed');
  }
  const findings = [...known.values()];
  context.answer(
    { questions, findings: findings.map(findingJson) },
    `ran ${questions} comparisons and found ${findings.length} differences`,
  );
  return findings.some(({ level }) => level === 'lost') ? exitStatus.failed : exitStatus.done;
}
