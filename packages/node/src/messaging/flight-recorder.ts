/**
 * The flight recorder of messaging. Wraps the engine and records all inputs and the notable effects. It keeps
 * everything since the engine started while that is small, and otherwise the last minute, up to a size limit.
 */
import type { Epoch, Instant } from '@systole/kernel';
import {
  type EngineEffect,
  type EngineInput,
  EngineRecording,
  type EngineStatus,
  randomDrawsText,
  recorded,
  type RecordingStart,
  type SavedRecord,
  withoutKeys,
} from '@systole/messaging';
import type { MessagingPort, MessagingSetup, NodePorts } from '../context/node-start.ts';
import { localMessaging } from './local-messaging.ts';
import { type Entry, RecorderTape } from './recorder-tape.ts';

const statusEveryMs = 30_000;

/** The effects that are recorded: changes visible to higher layers, and reports. */
const recordedTypes: ReadonlySet<EngineEffect['type']> = new Set([
  'view',
  'viewActive',
  'viewEnding',
  'quorum',
  'report',
  'left',
  'restart',
  'rejected',
  'keyInUse',
]);

export const isRecorded = ({ type }: EngineEffect): boolean => recordedTypes.has(type);

export class FlightRecorder implements MessagingPort {
  readonly #port: MessagingPort;
  readonly #recording = new EngineRecording();
  readonly #start: RecordingStart & { readonly setup: unknown };
  readonly #tape = new RecorderTape();
  #statusAt = 0;

  constructor(
    setup: MessagingSetup,
    ports: Pick<NodePorts, 'random' | 'seal' | 'wallClock'>,
    saved: SavedRecord | undefined,
    now: Instant,
  ) {
    const wall = ports.wallClock();
    const taped = {
      random: this.#recording.random(ports.random),
      seal: this.#recording.seal(ports.seal),
      wallClock: (): Epoch => wall,
    };
    this.#port = localMessaging(setup, taped, saved, now);
    this.#start = {
      format: 'systole-recording/1',
      setup: withoutSecrets(setup),
      configuration: withoutKeys(setup.configuration),
      ...(saved === undefined ? {} : { saved }),
      wall,
      now,
      drawn: randomDrawsText(this.#recording.take().drawn),
    };
  }

  step(input: EngineInput, now: Instant): readonly EngineEffect[] {
    let effects: readonly EngineEffect[] = [];
    try {
      effects = this.#port.step(input, now);
    } finally {
      // Also record a step that threw, since that is the one to be investigated.
      const { plain, drawn } = this.#recording.take();
      this.#tape.keepStep(now, input, plain, drawn, effects.filter(isRecorded));
      this.#keepStatus(now);
    }
    return effects;
  }

  reconfigure(setup: MessagingSetup, now: Instant): readonly EngineEffect[] {
    const effects = this.#port.reconfigure(setup, now);
    const { drawn } = this.#recording.take();
    this.#tape.keep({ type: 'setup', at: now, setup, drawn, told: effects.filter(isRecorded) });
    this.#keepStatus(now);
    return effects;
  }

  wakeAt(): Instant {
    return this.#port.wakeAt();
  }

  isHeartbeatPrepared(now: Instant): boolean {
    return this.#port.isHeartbeatPrepared(now);
  }

  status(now: Instant): EngineStatus {
    return this.#port.status(now);
  }

  isQuorumHeldNow(): boolean {
    return this.#port.isQuorumHeldNow();
  }

  /** Yields the recording line by line. Steps that occur during iteration are not included. */
  *lines(reason: string): Generator<string> {
    const entries = this.#tape.entries();
    yield JSON.stringify({ ...this.#start, isWhole: this.#tape.isWhole, reason });
    for (const entry of entries) yield JSON.stringify(lineOf(entry));
  }

  #keepStatus(now: Instant): void {
    if (now < this.#statusAt) return;
    this.#statusAt = now + statusEveryMs;
    this.#tape.keep({ type: 'status', at: now, status: this.#port.status(now) });
  }
}

function lineOf(entry: Entry): object {
  switch (entry.type) {
    case 'status':
      return { type: 'status', at: entry.at, status: entry.status };
    case 'setup':
      return {
        type: 'setup',
        at: entry.at,
        setup: withoutSecrets(entry.setup),
        drawn: randomDrawsText(entry.drawn),
        told: entry.told,
      };
    case 'step': {
      const { at, input, length, plain, drawn } = entry;
      return {
        type: 'step',
        at,
        input: recorded(input, length, plain),
        ...(drawn.length === 0 ? {} : { drawn: randomDrawsText(drawn) }),
        ...(entry.told.length === 0 ? {} : { told: entry.told }),
      };
    }
  }
}

/** Replaces each key's bytes with an empty array, so that recordings contain no secrets. */
const withoutSecrets = (setup: MessagingSetup): object => ({
  ...setup,
  configuration: {
    ...setup.configuration,
    keys: setup.configuration.keys.map(({ id, primary }) => ({ id, primary, key: [] })),
  },
});
