/** A node that a procedure has taken out of service needs no advice of its own: the procedure brings it back. */
import type { Incident } from '@systole/api';
import { hasEnded, isServiceProcedure } from '@systole/cib';
import { diagnosticText } from '@systole/kernel';
import { instruction } from './phrases.ts';
import { type Situation, summaryOf } from './situation.ts';

export function plannedAbsences(situation: Situation): readonly Incident[] {
  const { procedure } = situation.report;
  if (procedure === undefined || hasEnded(procedure) || isServiceProcedure(procedure)) return [];
  const { node, deadline = Infinity, failure, data } = procedure;
  // The steps of a driven procedure only run on its node.
  if (failure !== undefined || situation.now > deadline * 1000 || data?.['progress'] !== undefined) return [];
  const isGraceful = situation.facts.departures.get(node)?.isGraceful === true;
  const absences = situation.claimFindings(
    ({ code, level, about }) =>
      about.node === node && (code === 'node.standby' ? level === 'note' : code === 'node.offline' && isGraceful),
  );
  if (absences.length === 0) return [];
  const running = situation.claimFindings(({ code, about }) => code === 'procedure.running' && about.node === node);
  const { text, advice = '' } = running[0] ?? { text: procedure.command };
  return [
    {
      ...summaryOf([...running, ...absences]),
      key: `node ${node}`,
      level: absences.every(({ level }) => level === 'note') ? 'note' : 'warning',
      title: text,
      details: absences.map(diagnosticText),
      next: `Wait until it has finished. ${instruction(advice)}`,
      remedies: [],
    },
  ];
}
