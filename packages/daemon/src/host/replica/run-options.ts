/**
 * The options with which a replica's container is run. Those of the policy engine are Pacemaker's to the byte, since their digest
 * decides whether a container is restarted; here our executor takes the place of pacemaker-remoted, its key and its port.
 */
import { SystoleError } from '@systole/kernel';
import { nodeInside, nodeVariable, runtimeInside, sharedInside } from './layout.ts';
import type { Runtime } from './runtime.ts';

/** Images start the executor by either name. */
const foreignExecutors = ['/usr/sbin/pacemaker-remoted', '/usr/sbin/pacemaker_remoted'];

/** `shared`: the replica's folder on the host. @throws SystoleError for a path that the container's agent cannot pass on. */
export function runOptions(planned: string, node: string, shared: string, { folder, mounted }: Runtime): string {
  const port = /-e PCMK_remote_port=(\d+)/u.exec(planned)?.[1] ?? '';
  const kept = planned
    .replace(' -v /etc/pacemaker/authkey:/etc/pacemaker/authkey', '')
    .replace(new RegExp(` -p (?:\\S+:)?${port}:${port}(?= |$)`, 'u'), '')
    // What `add-host=false` is planned as; neither podman nor docker has the option.
    .replaceAll(/ --hosts-entry=\S+/gu, '');
  // `z`: under SELinux containers may use it.
  const mounts = [
    mount(folder, runtimeInside, 'ro,z'),
    ...[...mounted].map(([place, source]) => mount(source, `${runtimeInside}/${place}`, 'ro')),
    ...foreignExecutors.map((path) => mount(`${folder}/init`, path, 'ro')),
    mount(shared, sharedInside, 'z'),
  ];
  // Helper programs need both, also where an operator calls them by `podman exec`.
  return [kept.trim(), `-e ${nodeVariable}=${node}`, `-e SYSTOLE_NODE=${nodeInside}`, ...mounts].join(' ');
}

function mount(source: string, target: string, options: string): string {
  if (/[\s:*?[]/u.test(source))
    throw new SystoleError(
      'invalid',
      `"${source}" cannot be mounted into a container: use a path without spaces and :*?[`,
    );
  return `-v ${source}:${target}:${options}`;
}
