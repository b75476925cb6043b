/** Measures one decision when many resources are in trouble at once and a node is lost, alternating with the peer. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type BadState, badStates, inBadState } from '../../../packages/pe/test/support/bad-states.ts';
import { type Measured, ours, peerOfFile } from './measure.ts';
import { figure, print, ratio } from './table.ts';

interface BadStatesPlan {
  readonly folder: string;
  readonly runs: number;
  readonly withPeer: boolean;
}

/** Each is a list with commas, as given on the command line. */
interface Selection {
  readonly cases?: string | undefined;
  readonly sizes?: string | undefined;
  readonly nodes?: string | undefined;
}

/** The peer's CPU limit in seconds, for two decisions. */
const PEER_MAX_S = 60;
/** The maximum growth exponent between the two largest sizes. 1 is linear, and garbage collection adds a little. */
const EXPONENT_MAX = 1.3;
/** From this many resources on, a decision must be faster than the peer's. */
const COMPARED_FROM = 1000;

function stateNamed(name: string): BadState {
  if (Object.hasOwn(badStates, name)) return name as BadState;
  throw new Error(`"${name}" is not a bad state; use any of ${Object.keys(badStates).join(',')}`);
}

function numbersIn(list: string): readonly number[] {
  if (!/^[1-9]\d*(?:,[1-9]\d*)*$/u.test(list)) throw new Error(`"${list}" is not a list of positive numbers`);
  return list.split(',').map(Number);
}

/** Returns whether all targets were met. */
export function measureBadStates(plan: BadStatesPlan, selection: Selection): boolean {
  const states = (selection.cases?.split(',') ?? Object.keys(badStates)).map(stateNamed);
  const sizes = numbersIn(selection.sizes ?? '100,1000,3000').toSorted((a, b) => a - b);
  const verdicts = numbersIn(selection.nodes ?? '3,16').flatMap((nodes) => {
    const rows = states.map((state) => rowOf(plan, state, nodes, sizes));
    const heads = ['state', ...sizes.flatMap((size) => [String(size), 'peer', 'ratio']), 'exponent', ''];
    print(
      `bad states on ${nodes} nodes with one lost, by the number of resources, CPU ms of one decision`,
      heads,
      rows,
    );
    return rows.map((row) => row.at(-1));
  });
  return verdicts.every((verdict) => verdict === '');
}

function rowOf(plan: BadStatesPlan, state: BadState, nodes: number, sizes: readonly number[]): readonly string[] {
  const samples = sizes.map((size) => {
    const file = join(plan.folder, 'bad-state.xml');
    writeFileSync(file, inBadState(state, nodes, size).toXml(nodes - 1));
    const own = ours(file, plan.runs).warmMs;
    const peer: Measured = plan.withPeer ? peerOfFile(file, 1, PEER_MAX_S).scheduleMs : undefined;
    rmSync(file);
    return { size, own, peer };
  });
  const [smaller, larger] = samples.slice(-2);
  const exponent = smaller && larger && Math.log(larger.own / smaller.own) / Math.log(larger.size / smaller.size);
  const isSlower = samples.some(
    ({ size, own, peer }) => size >= COMPARED_FROM && typeof peer === 'number' && own > peer,
  );
  return [
    state,
    ...samples.flatMap(({ own, peer }) => [figure(own), figure(peer), ratio(peer, own)]),
    exponent?.toFixed(2) ?? '-',
    [...((exponent ?? 0) > EXPONENT_MAX ? ['NOT LINEAR'] : []), ...(isSlower ? ['SLOWER'] : [])].join(', '),
  ];
}
