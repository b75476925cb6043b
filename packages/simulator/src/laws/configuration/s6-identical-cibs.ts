/** S6, second part: members of a view that have the same CIB version have byte-identical CIBs. */
import { formatVersion } from '@systole/cib';
import { Digester } from '../shared/digest.ts';
import type { Law } from '../shared/law.ts';
import { LastReports, tagText } from '../shared/last-reports.ts';

/** Number of versions remembered. It must cover how far any member can lag behind the first. */
const KNOWN_MAX = 200;

export function cibsAreIdentical(): Law {
  const lastReports = new LastReports();
  const known = new Map<string, { readonly print: number; readonly who: number }>();
  const digesters = new Map<number, Digester>();
  /** A change can arrive in several steps under one version. This tracks each daemon's version and step. */
  const steps = new Map<number, { readonly version: string; readonly step: number }>();
  return {
    id: 'S6',
    statement: 'members of a view that have the same version of the CIB have the same CIB',
    see: (event, world) => {
      const lastReport = lastReports.see(event, world.now);
      if (event.type === 'daemonEnded') digesters.delete(event.daemon);
      if (event.type !== 'cib' || lastReport?.view === undefined) return undefined;
      if (lastReport.integrated?.number !== lastReport.view.number) return undefined;
      const { daemon, machine, cib } = event;
      const version = `${tagText(lastReport.view)} ${formatVersion(cib.version)}`;
      const before = steps.get(daemon);
      const step = before?.version === version ? before.step + 1 : 0;
      steps.set(daemon, { version, step });
      const key = `${version} ${step}`;
      const digester = digesters.get(daemon) ?? new Digester();
      digesters.set(daemon, digester);
      const print = digester.digest(cib);
      const first = known.get(key);
      if (first === undefined) {
        known.set(key, { print, who: machine });
        if (known.size > KNOWN_MAX) known.delete(known.keys().next().value ?? '');
        return undefined;
      }
      if (first.print === print) return undefined;
      return `${world.nameOf(machine)} and ${world.nameOf(first.who)} have different CIBs of version ${formatVersion(cib.version)}`;
    },
  };
}
