/** Objects to a timer with `Persistent=true`. Each node records its own last run, so the timer would repeat it after every move. */
import { printable, sh } from '@systole/kernel';
import type { SurveyedProgram } from './preflight.ts';
import type { ServiceRequest } from './request.ts';

/** A timer that runs on every node, or always on the same one, never moves. */
export function repeatingTimers(
  { definition, named }: ServiceRequest,
  programs: readonly SurveyedProgram[],
): readonly string[] {
  if (!named.has('units') || definition.stateless || definition['local-data']) return [];
  const timers = programs.flatMap(({ nodes }) =>
    nodes.flatMap(({ installation }) => installation.persistentTimers ?? []),
  );
  const texts = timers.map(({ timer, service, schedules: [schedule, other] }) => {
    const job =
      schedule === undefined || other !== undefined
        ? ''
        : `Run ${sh`systemctl disable --now ${timer}`} on every node, and add it as a job, which also makes up missed runs: ${sh`--unit ${service} --schedule ${schedule}`}\n    → `;
    return `${printable(`${timer} has Persistent=true, so it would repeat its last run after a move.`)}\n    → ${job}To keep the timer, set Persistent=false`;
  });
  return [...new Set(texts)];
}
