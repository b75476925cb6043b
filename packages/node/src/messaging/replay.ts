/**
 * Replays a recording of messaging and prints what happened. If the recording reaches back to the engine's start, the
 * engine is run again and each step is compared with the recorded one. Otherwise only the recorded effects are printed.
 */
import { instant } from '@systole/kernel';
import {
  ReplayedRandom,
  type EngineEffect,
  type EngineStatus,
  openedSeal,
  type RecordedInput,
  type RecordingStart,
  replayed,
  type Seal,
} from '@systole/messaging';
import { isRecorded } from './flight-recorder.ts';
import { localMessaging } from './local-messaging.ts';
import type { MessagingPort, MessagingSetup } from '../context/node-start.ts';
import { describeMessagingEvent } from './log-messages.ts';

type Line =
  | {
      readonly type: 'step';
      readonly at: number;
      readonly input: RecordedInput;
      readonly drawn?: readonly (number | string)[];
      readonly told?: readonly EngineEffect[];
    }
  | {
      readonly type: 'setup';
      readonly at: number;
      readonly setup: MessagingSetup;
      readonly drawn: readonly (number | string)[];
      readonly told: readonly EngineEffect[];
    }
  | { readonly type: 'status'; readonly at: number; readonly status: EngineStatus };

interface ReplayResult {
  readonly steps: number;
  /** Whether the engine was run again. */
  readonly isRun: boolean;
  /** The first step, counted from 1, whose effects differ from the recording. */
  readonly differsAt: number | undefined;
}

/** @throws Error if the input is not a recording. */
export function replay(
  lines: Iterable<string>,
  clusterTag: Seal['clusterTag'],
  print: (text: string) => void,
): ReplayResult {
  let engine: MessagingPort | undefined;
  let names = new Map<number, string>();
  const random = new ReplayedRandom();
  let steps = 0;
  let differsAt: number | undefined;
  let begin = 0;
  let wasStatusShown = false;
  let isFirst = true;
  const printAt = (at: number, text: string): void => print(`${((at - begin) / 1000).toFixed(3).padStart(9)}  ${text}`);
  const nameOf = (id: number): string => names.get(id) ?? `#${id}`;

  for (const text of lines) {
    if (text === '') continue;
    if (isFirst) {
      isFirst = false;
      const start = JSON.parse(text) as RecordingStart & { setup: MessagingSetup; isWhole: boolean; reason: string };
      if (start.format !== 'systole-recording/1') throw new Error('this file is not a messaging recording');
      begin = start.now;
      names = new Map(start.setup.names);
      print(
        `recorded by ${nameOf(start.setup.configuration.self)} of cluster ${start.setup.configuration.clusterName}: ${start.reason}`,
      );
      if (!start.isWhole) {
        print(
          'the recording begins after the start of the engine: printing the recorded events without running them again',
        );
        continue;
      }
      random.give(start.drawn);
      const ports = { random, seal: openedSeal(clusterTag), wallClock: () => start.wall };
      engine = localMessaging(revived(start.setup), ports, start.saved, start.now);
      continue;
    }
    const line = JSON.parse(text) as Line;
    if (line.type === 'status') {
      if (engine === undefined && !wasStatusShown)
        for (const summary of describeStatus(line.status, nameOf)) printAt(line.at, summary);
      wasStatusShown = true;
      continue;
    }
    steps += 1;
    random.give(line.drawn ?? []);
    if (line.type === 'setup') names = new Map(line.setup.names);
    let effects = line.told ?? [];
    if (engine !== undefined) {
      try {
        const all =
          line.type === 'setup'
            ? engine.reconfigure(revived(line.setup), instant(line.at))
            : engine.step(replayed(line.input), instant(line.at));
        const again = JSON.stringify(all.filter(isRecorded));
        if ((again !== JSON.stringify(effects) || random.isShort) && differsAt === undefined) differsAt = steps;
      } catch (error) {
        printAt(line.at, `the engine threw an error: ${(error as Error).message}`);
        effects = [];
      }
    }
    for (const effect of effects) {
      const words = describeEffect(effect, nameOf);
      if (words !== undefined) printAt(line.at, words);
    }
  }
  return { steps, isRun: engine !== undefined, differsAt };
}

/** Fills in dummy keys. Recordings omit them, but the engine requires them. */
const revived = (setup: MessagingSetup): MessagingSetup => ({
  ...setup,
  configuration: {
    ...setup.configuration,
    keys: setup.configuration.keys.map((key) => ({ ...key, key: new Uint8Array(32) })),
  },
});

function describeStatus(
  { mode, view, quorum, peers }: EngineStatus,
  nameOf: (id: number) => string,
): readonly string[] {
  return [
    `is ${mode} in view ${view.tag.number} of ${view.members.map(({ node }) => nameOf(node)).join(', ')}`,
    `quorum ${quorum.state}: ${quorum.reason}`,
    ...peers.map(
      ({ node, heard, hearsMe, silenceMs }) =>
        `${nameOf(node)} ${heard ? 'is heard' : 'is not heard'}, ${hearsMe ? 'hears us' : 'does not hear us'}, silent for ${silenceMs ?? '-'} ms`,
    ),
  ];
}

function describeEffect(effect: EngineEffect, nameOf: (id: number) => string): string | undefined {
  switch (effect.type) {
    case 'view': {
      const departed = effect.departed.map(({ node, cause }) => `; ${nameOf(node)} ${cause}`).join('');
      return `view ${effect.view.tag.number}: ${effect.view.members.map(({ node }) => nameOf(node)).join(', ')}${departed}`;
    }
    case 'viewActive':
      return `view ${effect.view.number} is active`;
    case 'viewEnding':
      return `view ${effect.view.number} ends; survivors: ${effect.survivors.map(nameOf).join(', ')}`;
    case 'quorum':
      return `quorum ${effect.state.state}: ${effect.state.reason}`;
    case 'report': {
      const { text } = describeMessagingEvent(effect.event, effect.fields, nameOf);
      return text === effect.event ? `${effect.event} ${JSON.stringify(effect.fields)}` : text;
    }
    case 'rejected':
      return `message ${effect.handle} rejected: ${effect.reason}`;
    case 'left':
      return 'has left';
    case 'restart':
      return `stops: ${effect.reason}`;
    case 'keyInUse':
      return `${nameOf(effect.node)} encrypts with key ${effect.keyId}`;
    default:
      return undefined;
  }
}
