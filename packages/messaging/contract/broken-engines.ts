/**
 * Engines that break their contract, each in one place: what the real one says or is told is changed on its way. The guarantees
 * must notice every one of them.
 */
import type { Engine, EngineEffect, EngineInput, EngineOptions } from '../src/context/contract.ts';
import { createEngine } from '../src/engine.ts';

export interface BrokenEngine {
  readonly name: string;
  /** The beginning of the guarantee that must notice it. */
  readonly noticedBy: string;
  readonly make: (options: EngineOptions) => Engine;
}

/** An engine whose effects are others. One is made anew for each engine, so it may remember something. */
const saying =
  (make: (options: EngineOptions) => (effect: EngineEffect) => readonly EngineEffect[]) =>
  (options: EngineOptions): Engine => {
    const engine = createEngine(options);
    const change = make(options);
    return {
      step: (input, now) => engine.step(input, now).flatMap(change),
      wakeAt: () => engine.wakeAt(),
      isHeartbeatPrepared: (now) => engine.isHeartbeatPrepared(now),
      status: (now) => engine.status(now),
    };
  };

/** An engine that is told something else. */
const told =
  (change: (input: EngineInput) => EngineInput) =>
  (options: EngineOptions): Engine => {
    const engine = createEngine(options);
    return {
      step: (input, now) => engine.step(change(input), now),
      wakeAt: () => engine.wakeAt(),
      isHeartbeatPrepared: (now) => engine.isHeartbeatPrepared(now),
      status: (now) => engine.status(now),
    };
  };

/** Every tenth message that this node delivers. */
const everyTenth = (change: (effect: EngineEffect) => readonly EngineEffect[], only?: number) =>
  saying(({ configuration }) => {
    let count = 0;
    return (effect) => {
      if (effect.type !== 'deliver' || (only !== undefined && configuration.self !== only)) return [effect];
      count += 1;
      return count % 10 === 0 ? change(effect) : [effect];
    };
  });

export const brokenEngines: readonly BrokenEngine[] = [
  {
    name: 'delivers a message twice',
    noticedBy: 'messages of all members come to all',
    make: everyTenth((effect) => [effect, effect]),
  },
  {
    name: 'leaves a message out at one node',
    noticedBy: 'who goes from one view to the next together',
    make: everyTenth(() => [], 2),
  },
  {
    name: 'delivers two messages in another order at one node',
    noticedBy: 'messages of all members come to all',
    make: saying(({ configuration }) => {
      let kept: EngineEffect | undefined;
      return (effect) => {
        if (configuration.self !== 3 || effect.type !== 'deliver') return [effect];
        if (kept === undefined && effect.sequence % 7 === 0) {
          kept = effect;
          return [];
        }
        const late = kept === undefined ? [] : [kept];
        kept = undefined;
        return [effect, ...late];
      };
    }),
  },
  {
    name: 'cuts large messages short',
    noticedBy: 'a message of a megabyte',
    make: saying(
      () => (effect) =>
        effect.type === 'deliver' && effect.body.length > 100_000
          ? [{ ...effect, body: effect.body.subarray(0, 65_536) }]
          : [effect],
    ),
  },
  {
    name: 'says that a view is active as soon as it has it itself',
    noticedBy: 'nodes that hear each other',
    make: saying(() => (effect) => {
      if (effect.type === 'viewActive') return [];
      return effect.type === 'view' ? [effect, { type: 'viewActive', view: effect.view.tag }] : [effect];
    }),
  },
  {
    name: 'lists the members in an order of its own',
    noticedBy: 'nodes that hear each other',
    make: saying(({ configuration }) => (effect) => {
      if (effect.type !== 'view' || configuration.self !== 2) return [effect];
      return [{ ...effect, view: { ...effect.view, members: effect.view.members.toReversed() } }];
    }),
  },
  {
    name: 'does not say that a message is lost',
    noticedBy: 'every message is accepted',
    make: saying(() => (effect) => (effect.type === 'rejected' ? [] : [effect])),
  },
  {
    name: 'calls a message lost that was delivered',
    noticedBy: 'parts that hear each other again',
    make: saying(() => (effect) => {
      if (effect.type !== 'accepted' || effect.handle % 10 !== 0) return [effect];
      return [{ type: 'rejected', handle: effect.handle, reason: 'viewEnded' }];
    }),
  },
  {
    name: 'has safe messages wait for nobody',
    noticedBy: 'a safe message',
    make: told((input) =>
      input.type === 'submit' && input.service === 'safe' ? { ...input, service: 'agreed' } : input,
    ),
  },
  {
    name: 'takes a message for stored before it is',
    noticedBy: 'a durable message',
    make: told((input) => (input.type === 'persisted' ? { ...input, ok: true } : input)),
  },
  {
    name: 'takes a crash for a leave in order',
    noticedBy: 'a node that starts again',
    make: saying(() => (effect) => {
      if (effect.type !== 'view') return [effect];
      return [{ ...effect, departed: effect.departed.map((one) => ({ ...one, cause: 'left' })) }];
    }),
  },
  {
    name: 'takes a leave in order for a crash at one node',
    noticedBy: 'who leaves in order',
    make: saying(({ configuration }) => (effect) => {
      if (effect.type !== 'view' || configuration.self !== 1) return [effect];
      return [{ ...effect, departed: effect.departed.map((one) => ({ ...one, cause: 'lost' })) }];
    }),
  },
  {
    name: 'does not give up its quorum',
    noticedBy: 'only the larger part',
    make: saying(() => (effect) => (effect.type === 'quorum' && effect.state.state !== 'held' ? [] : [effect])),
  },
  {
    name: 'believes in its quorum after it stood still',
    noticedBy: 'a node that stood still',
    make: saying(
      () => (effect) =>
        effect.type === 'quorum' && effect.state.reason.includes('confirmation')
          ? [{ ...effect, state: { ...effect.state, state: 'held' } }]
          : [effect],
    ),
  },
  {
    name: 'does not say who goes on when a view ends',
    noticedBy: 'who goes from one view to the next together',
    make: saying(() => (effect) => (effect.type === 'viewEnding' ? [] : [effect])),
  },
];
