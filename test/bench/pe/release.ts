/** Measures the engine beside that of an earlier release and Pacemaker's, on the same inputs. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { policyHeap } from '../../../packages/daemon/src/host/runtime/settings.ts';
import { median } from '../../lab/figures.ts';
import { engineModule } from '../../support/released-engine.ts';
import { root } from '../../support/repository.ts';
import { fileFor, readCase } from './cases.ts';
import type { EngineCost } from './engine-process.ts';
import { at, peerOfFile, readCib } from './measure.ts';
import { figure, print, ratio } from './table.ts';

interface ReleasePlan {
  readonly folder: string;
  readonly runs: number;
  readonly withPeer: boolean;
  /** A commit, or the path of a module. */
  readonly release: string;
}

const PEER_MAX_S = 10;

/** The timing of compilation and garbage collection varies between processes, so each figure is a median. */
const ROUNDS = 3;

/** V8's young generation is three times the size of a semi-space. */
const nodeFlags = ['--expose-gc', `--max-semi-space-size=${policyHeap.maxYoungGenerationSizeMb / 3}`];

export function measureRelease({ folder, runs, withPeer, release }: ReleasePlan, cases: readonly string[]): void {
  const input = join(folder, 'input.json');
  const costOf = (module: string): EngineCost => {
    const args = [...nodeFlags, join(import.meta.dirname, 'engine-process.ts'), module, input, String(runs)];
    return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as EngineCost;
  };
  const releasedModule = engineModule(release);
  const rows = cases.flatMap((name) => {
    const file = fileFor(folder, readCase(name));
    if (file === undefined) return [];
    writeFileSync(input, JSON.stringify({ cib: readCib(file), now: at }));
    const rounds = Array.from({ length: ROUNDS }, () => ({
      own: costOf(join(root, 'packages/pe/src/index.ts')),
      released: costOf(releasedModule),
    }));
    const typical = (engine: 'own' | 'released', key: keyof EngineCost): number =>
      median(rounds.map((round) => round[engine][key]));
    const peerMs = withPeer ? peerOfFile(file, 1, PEER_MAX_S).scheduleMs : undefined;
    const cells = (['firstMs', 'warmMs', 'retainedMb', 'peakMb'] as const).flatMap((key) => [
      figure(typical('own', key)),
      `${(typical('released', key) / typical('own', key)).toFixed(2)}×`,
    ]);
    return [[name, ...cells, figure(peerMs), ratio(peerMs, typical('own', 'warmMs'))]];
  });
  const heads = ['first ms', 'warm ms', 'retained MB', 'peak MB'].flatMap((head) => [head, 'release']);
  print(
    `beside release ${release} and the peer; a ratio above 1 means that the other needs more`,
    ['case', ...heads, 'peer ms', 'peer'],
    rows,
  );
}
