/** Measures the policy engine figures in the manual, at least ten times each, alternating with the peer. */
import { median } from '../../lab/figures.ts';
import { fileFor, readCase } from './cases.ts';
import { commands, type Measured, ours, peerDecisions, processMs } from './measure.ts';
import { figure, print, ratio } from './table.ts';

interface RowsPlan {
  readonly folder: string;
  readonly runs: number;
  readonly withPeer: boolean;
}

const RUNS_MIN = 10;

/** The peer's CPU limit in seconds. It needs about three per decision for the largest case. */
const PEER_MAX_S = 30;

const decisions = [
  'web:16x1000:node-failed',
  'web:16x100:node-failed',
  'promotable:16x100:node-failed',
  'plain:16x100:node-failed',
];

/** The small cases show the size at which the faster engine outweighs the startup time of Node.js. */
const processes = [...decisions, 'plain:16x50:node-failed', 'web:8x50:node-failed', 'plain:3x10:fresh'];

type Samples = readonly [own: readonly Measured[], peer: readonly Measured[]];

export function measureRows({ folder, runs: asked, withPeer }: RowsPlan): void {
  const runs = Math.max(RUNS_MIN, asked);
  const table = (title: string, names: readonly string[], sample: (file: string) => Samples): void => {
    const rows = names.flatMap((name) => {
      const file = fileFor(folder, readCase(name));
      return file === undefined ? [] : [[name, ...cellsOf(sample(file))]];
    });
    const heads = ['case', 'min', 'median', 'max', 'peer min', 'median', 'max', 'ratio'];
    print(`${title}, CPU ms of ${runs} runs`, heads, rows);
  };
  table('one decision after the first', decisions, (file) => [
    ours(file, runs).warm,
    withPeer ? peerDecisions(file, runs, PEER_MAX_S) : [],
  ]);
  table('a whole process of the built shell', processes, (file) => {
    const built = commands.built(file);
    const turns = Array.from({ length: runs }, () => ({
      own: built === undefined ? undefined : processMs(built),
      peer: withPeer ? processMs(commands.peer(file), PEER_MAX_S) : undefined,
    }));
    return [turns.map(({ own }) => own), turns.map(({ peer }) => peer)];
  });
}

function cellsOf([own, peer]: Samples): readonly string[] {
  const [ownSpread, peerSpread] = [spreadOf(own), spreadOf(peer)];
  return [...ownSpread.map(figure), ...peerSpread.map(figure), ratio(peerSpread[1], ownSpread[1])];
}

/** Returns no figures unless every run succeeded. */
function spreadOf(samples: readonly Measured[]): readonly [min: Measured, median: Measured, max: Measured] {
  const times = samples.filter((sample) => typeof sample === 'number');
  if (times.length > 0 && times.length === samples.length)
    return [Math.min(...times), median(times), Math.max(...times)];
  const instead = samples.find((sample) => typeof sample !== 'number');
  return [instead, instead, instead];
}
