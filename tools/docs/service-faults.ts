/**
 * The verdicts of the service fault table, from the lists that its test enforces. Outage times are not published, because
 * the table runs on a busy host, and partly under emulation.
 */
import { type Fault, faults } from '../../test/service-faults/faults.ts';
import type { Setup } from '../../test/service-faults/setup.ts';
import { knownFailures, setups } from '../../test/service-faults/table.ts';
import { code, type Sections, sentence, table } from './markdown.ts';

const applies = (fault: Fault, setup: Setup): boolean => fault.appliesTo?.(setup) !== false;

const names = (some: readonly Setup[]): string => some.map(({ name }) => code(name)).join(', ');

export const serviceFaultSections = (): Sections => ({
  verdicts: table(
    ['Set-up', 'Faults', 'Verdict'],
    setups.map((setup) => [
      code(setup.name),
      `${faults.filter((fault) => applies(fault, setup)).length}`,
      verdict(setup),
    ]),
  ),
  faults: table(
    ['Fault', 'Set-ups'],
    faults.map((fault) => [capitalized(fault.name), scope(fault)]),
  ),
});

const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

function verdict({ name }: Setup): string {
  const failures = knownFailures
    .filter(({ setup }) => setup === name)
    .map(({ fault, rules, reason }) => `**Fails "${rules.join('" and "')}"** after "${fault}". ${sentence(reason)}`);
  return failures.length === 0 ? 'Passes' : failures.join(' ');
}

function scope(fault: Fault): string {
  const included = setups.filter((setup) => applies(fault, setup));
  const excluded = setups.filter((setup) => !applies(fault, setup));
  if (excluded.length === 0) return 'All';
  return excluded.length < included.length ? `All except ${names(excluded)}` : names(included);
}
