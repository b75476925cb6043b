/** The steps that replace one copy of a volume with an empty disk, on the same node or on another. */
import type { Ownership } from '@systole/api';
import { type Change, soleCopyOf, type Volume, type VolumeCopy } from '@systole/cib';
import { announced, applying, done, isSettled, lifting } from '@systole/procedures/driven-steps';
import { disabling, type OutsideCopies, restoring, stopping } from './copies-outside.ts';
import { readingLog, recordingProblems, type Startup, starting } from './health.ts';
import type { ServiceAction, ServiceStep } from './memory.ts';
import { checkingChange } from './steps.ts';
import { awaitingReplication } from './volume-setup.ts';
import { ending, initializing, primaryOf, puttingBack, settingAside, type VolumeFiles } from './volume-tasks.ts';

export interface CopyReplacement extends VolumeFiles {
  /** With the new copy. */
  readonly volume: Volume;
  readonly copy: VolumeCopy;
  /** The node whose copy remains. */
  readonly keeper: string;
  /** The node that gives up its copy, if it is another one and is online. */
  readonly former?: string;
  readonly parents: readonly Ownership[];
  /** The service's programs on a new node. */
  readonly outside: readonly OutsideCopies[];
  /** The node has them from its previous copy, so a rollback must leave them. */
  readonly hasMountPoints: boolean;
  /** Allows promotion only on the keeper. */
  readonly pin: { readonly id: string; readonly change: Change };
  readonly change: Change;
  /** Present if the service is running, and must move to the keeper. */
  readonly startup?: Startup;
  readonly timeoutMs: number;
}

/** The agent switches disks at its reload, or at one of its next monitors. */
const switchMs = 15_000;

/** The old copy is given up only while the keeper is the primary, and after the service has started there. */
export function replacementSteps(replacement: CopyReplacement): readonly ServiceStep[] {
  const { volume, copy, keeper, former, parents, outside, pin, change, startup, timeoutMs } = replacement;
  const remains = 'The copy has been replaced. To follow its synchronization, run: systole status';
  const text = `checking that ${volume.name} runs on ${keeper}`;
  const unpin = lifting(pin.id);
  const replace: ServiceAction['decide'] = (round) => {
    const { cib, state } = round;
    const sole = soleCopyOf(cib, volume)?.node ?? keeper;
    if (sole !== keeper)
      return { cause: `the copy on ${keeper} has become outdated, and only ${sole} has the current data` };
    if (state.nodeByName.get(keeper)?.isOnline !== true) return { cause: `${keeper} has gone offline` };
    if (primaryOf(state, volume.primitive) !== keeper || !isSettled(round, [volume.primitive])) return undefined;
    const moved = startup === undefined ? done : starting(startup).decide(round);
    if (moved === undefined || !('isDone' in moved)) return moved;
    return { ...done, cib: unpin(applying(change)(cib)) };
  };
  return [
    initializing(volume, copy),
    checkingChange(change, restoring(outside)),
    ...outside.flatMap((copies) => disabling(copies)),
    ...outside.toReversed().flatMap((copies) => stopping(copies, timeoutMs).map(announced)),
    ...(replacement.hasMountPoints ? [] : [settingAside(replacement, copy.node, parents)]),
    ...(startup === undefined ? [] : [recordingProblems(startup.name, startup.primitives)]),
    { text, edit: applying(pin.change), ban: { id: pin.id, node: keeper }, undo: [{ text, edit: unpin }] },
    { text, decide: replace, timeoutMs, ...(startup && { explain: readingLog(startup.name) }) },
    { ...awaitingReplication(volume, copy.node, switchMs), isAnnounced: true, remains },
    ...(former === undefined ? [] : [{ ...puttingBack(replacement, former), remains: `${remains}. ${ending}` }]),
  ];
}
