/** Adds a floating IP address, and requests its announcement. */
import { rmSync } from 'node:fs';
import { announce, type Cause, checkUnused, stopAnnouncing } from './announce.ts';
import { addressOptions, applyItems } from './items.ts';
import { Failure, type Operation } from './operation.ts';
import { empty } from './state.ts';

/** The kernel's duplicate address detection normally takes up to two seconds. */
const detectionMaxMs = 3000;
const detectionPollMs = 100;

/**
 * By default, duplicates are detected after the start. The previous node has been stopped or fenced, so checking first would
 * only add a second of downtime.
 */
export async function start(op: Operation, cause: Cause): Promise<void> {
  const { settings, files } = op;
  const { ip } = settings;
  const isRepair = cause === 'restore';
  const checksFirst = settings.duplicates === 'before';
  if (!isRepair) rmSync(files.killed, { force: true });
  empty(files.moved);
  const device = await op.requireDevice();
  stopAnnouncing(op);
  if (checksFirst && !ip.isIpv6 && (await op.copies()).length === 0) await checkUnused(op, device);
  const added = await op.run(['ip', 'address', 'replace', ...addressOptions(settings, ip, device, checksFirst)]);
  if (added.code !== 0) {
    await op.checkHost();
    throw new Failure(`could not add ${ip.text}/${ip.prefix} to ${device}: ${added.error}`);
  }
  if (!isRepair && !op.hasLink(device)) {
    const { code, error } = await op.run(['ip', 'link', 'set', 'dev', device, 'up']);
    if (code !== 0) op.call.log(`could not bring ${device} up: ${error}`);
  }
  if (checksFirst && ip.isIpv6) await waitForDetection(op, device);
  await applyItems(op, device, isRepair);
  await announce(op, device, cause);
}

export async function reload(op: Operation): Promise<void> {
  const device = await op.requireDevice();
  stopAnnouncing(op);
  await applyItems(op, device, false);
  await announce(op, device, '');
}

/** Waits for the kernel's IPv6 duplicate address detection. The address is unusable until then anyway. */
async function waitForDetection(op: Operation, device: string): Promise<void> {
  const { text, prefix } = op.settings.ip;
  for (let waitedMs = 0; waitedMs < detectionMaxMs; waitedMs += detectionPollMs) {
    const states = new Set((await op.copies()).map(({ state }) => state));
    if (states.has('duplicate')) {
      await op.run(['ip', 'address', 'delete', `${text}/${prefix}`, 'dev', device]);
      throw new Failure(`another host on ${device} has the address ${text}`);
    }
    if (!states.has('tentative')) return;
    await op.machine.sleep(detectionPollMs, op.call.signal);
  }
  throw new Failure(
    `duplicate address detection for ${text} on ${device} did not finish within ${detectionMaxMs / 1000} s`,
  );
}
