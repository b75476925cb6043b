/** Monitors a floating IP address. It starts no program unless there are routes or rules, or something to repair. */
import { existsSync } from 'node:fs';
import { exitCode } from '@systole/kernel';
import type { AgentAnswer } from '../../src/resident.ts';
import { announce } from './announce.ts';
import { copiesOf, judge, missingAddresses, type Observation } from './decisions.ts';
import { addAddresses, addRouting, recordItems } from './items.ts';
import { Failure, type Operation } from './operation.ts';
import { wordsOf } from './settings.ts';
import { start } from './start.ts';
import { hasContent, linesOf } from './state.ts';

async function observe(op: Operation, which: 'current' | 'cached'): Promise<Observation> {
  const { call, files, settings } = op;
  const table = await op.addresses(which);
  const copies = copiesOf(table, settings.ip);
  const device = copies.length > 0 || settings.additional.length > 0 ? await op.findDevice(table) : '';
  const missing = missingAddresses(table, settings, device);
  if (missing.length > 0 && which === 'cached') return observe(op, 'current');
  return {
    device,
    missing,
    isDisabled: copies.some(({ state }) => state === 'duplicate'),
    hasLink: op.hasLink(device),
    isProbe: (call.meta['interval'] || '0') === '0',
    isTracked: linesOf(files.tracked).flatMap(wordsOf).includes(files.resource),
    isKilled: existsSync(files.killed),
  };
}

export async function monitor(op: Operation): Promise<AgentAnswer> {
  const { files } = op;
  const seen = await observe(op, 'cached');
  const { next, ...answer } = judge(op.settings, seen);
  if (next === 'restore') return restore(op, answer);
  if (next === 'record' && !hasContent(files.applied)) recordItems(op, seen.device);
  if (next === 'maintain') await maintain(op, seen.device);
  if (next !== 'maintain' && next !== 'report') return answer;
  const [problem] = [files.finding, files.refused].flatMap(linesOf);
  return problem === undefined ? answer : { code: exitCode.degraded, reason: problem };
}

async function restore(op: Operation, answer: AgentAnswer): Promise<AgentAnswer> {
  try {
    await start(op, 'restore');
    return { ...answer, code: exitCode.ok };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return { ...answer, reason: error.message };
  }
}

async function maintain(op: Operation, device: string): Promise<void> {
  const { files, settings } = op;
  if (settings.routing.length > 0) await addRouting(op, true);
  if (hasContent(files.announcement) || hasContent(files.finding)) return;
  // The address was adopted without a start. It works, so a failure to renew the additional ones is not the resource's.
  await addAddresses(op, device).catch((error: unknown) => {
    if (!(error instanceof Failure)) throw error;
    op.call.log(error.message);
  });
  await announce(op, device, '');
}
