/**
 * The health checker of one IPVS ruleset, and the agent's other tasks that need the parsed ruleset.
 *
 *   main.ts RULES HEALTH [PROGRAM…]       checks the real servers until it is terminated, and updates the kernel's
 *                                         table; with PROGRAM, pipes the ipvsadm commands to that instead
 *   main.ts --check                       validates the ruleset on standard input
 *   main.ts --load RULES HEALTH OCCASION  turns the kernel's table into the ruleset
 *   main.ts --report RULES HEALTH         prints the real servers as JSON, given `ipvsadm -L -n` on standard input
 *   main.ts --rehearse                    prints the table that the ruleset on standard input would produce, as JSON
 *
 * The file HEALTH lists the servers that are down, for the agent's monitor and for the next checker.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { parseRules, type Rules } from './rules.ts';
import { StateFiles } from './state-files.ts';

// `top` shows the first 15 characters. The path stays, because the agent recognizes a checker by it.
process.title = ['systole-checker', ...process.argv.slice(1)].join(' ');

const [first = '', second = '', ...rest] = process.argv.slice(2);
const input = (): string => readFileSync(0, 'utf8');
const rulesIn = (path: string): Rules => parseRules(readFileSync(path, 'utf8'));
const filesIn = (directory: string): readonly string[] => (existsSync(directory) ? readdirSync(directory) : []);

async function print(text: string): Promise<never> {
  await new Promise((resolve) => process.stdout.write(text, resolve));
  process.exit(0);
}

try {
  const [health = '', occasion = ''] = rest;
  if (first === '--check') parseRules(input());
  else if (first === '--load')
    await (await import('./load.ts')).load(rulesIn(second), new StateFiles(health), occasion);
  else if (first === '--report') {
    const { report } = await import('./report.ts');
    await print(
      JSON.stringify(report(rulesIn(second), input(), new StateFiles(health).read('health').join('\n'), filesIn)),
    );
  } else if (first === '--rehearse')
    await print(await (await import('./rehearse.ts')).rehearse(parseRules(input()), import.meta.filename));
  else if (first === '--preview') await print(await (await import('./rehearse.ts')).preview(input().split('\n')));
  else
    await (
      await import('./watch.ts')
    ).watch(rulesIn(first), new StateFiles(second), rest.length > 0 ? rest : undefined);
} catch (error) {
  const isInvalid = error instanceof Error && error.name === 'RulesError';
  process.stderr.write(`${error instanceof Error ? error.message.trim() : String(error)}\n`);
  // The agent reports exit status 6 as a configuration error.
  process.exit(isInvalid ? 6 : 1);
}
