/** `npm run soak -- --mistakes N`: applies configuration mistakes instead of faults, and prints the counts by route. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { routes } from './routes.ts';
import { describeResult, harms, type Result, Trial, type TrialOptions } from './trial.ts';

interface MistakeSoak extends Omit<TrialOptions, 'onLog'> {
  readonly seed: number;
  readonly first: number;
  readonly count: number;
  readonly failsFast: boolean;
  readonly logFile: string;
}

const columns: Readonly<Record<string, (result: Result) => boolean>> = {
  mistakes: () => true,
  refused: ({ isAccepted }) => !isAccepted,
  accepted: ({ isAccepted }) => isAccepted,
  'with a warning': ({ isAccepted, message }) => isAccepted && message !== '',
  ...Object.fromEntries(harms.map((harm) => [harm, (result: Result) => result.harms.includes(harm)])),
};

/** Returns the rows of the summary, and whether any mistake did harm. */
export async function soakMistakes({
  seed,
  first,
  count,
  failsFast,
  logFile,
  ...options
}: MistakeSoak): Promise<{ readonly rows: readonly (readonly (string | number)[])[]; readonly hasHarmed: boolean }> {
  writeFileSync(logFile, '');
  const log = (text: string): void => appendFileSync(logFile, `${text}\n`);
  await using trial = await Trial.open({
    ...options,
    onLog: ({ node, msg }) => log(`    ${node} ${msg.slice(0, 300)}`),
  });
  const results: Result[] = [];
  for (let index = first; index < first + count; index += 1) {
    const result = await trial.apply(seed, index);
    results.push(result);
    log(`${describeResult(result)}\n${result.message.slice(0, 600).replaceAll(/^/gm, '  > ')}`);
    if (result.harms.length === 0) continue;
    console.log(`seed ${seed}, ${describeResult(result)}`);
    if (failsFast) break;
  }
  const row = (name: string, chosen: readonly Result[]): readonly (string | number)[] => [
    name,
    ...Object.values(columns).map((counts) => chosen.filter(counts).length),
  ];
  return {
    rows: [
      ['route', ...Object.keys(columns)],
      ...routes.map(({ name }) =>
        row(
          name,
          results.filter(({ route }) => route === name),
        ),
      ),
      row('total', results),
    ],
    hasHarmed: results.some((result) => result.harms.length > 0),
  };
}
