/**
 * Builds the options for running a replica's container. The policy engine's options are identical to Pacemaker's,
 * because their digest determines whether a container is restarted. This file replaces pacemaker-remoted, its key and
 * its port with Systole's executor.
 */
import { SystoleError } from '@systole/kernel';
import { nodeInside, nodeVariable, runtimeInside, sharedInside } from './layout.ts';
import type { Runtime } from './runtime.ts';

/** Images start the executor under either of these names. */
const foreignExecutors = ['/usr/sbin/pacemaker-remoted', '/usr/sbin/pacemaker_remoted'];

/**
 * `shared` is the replica's directory on the host. @throws SystoleError for a path that the container agent cannot pass
 * on.
 */
export function runOptions(planned: string, node: string, shared: string, { directory, mounted }: Runtime): string {
  const port = /-e PCMK_remote_port=(\d+)/u.exec(planned)?.[1] ?? '';
  const kept = planned
    .replace(' -v /etc/pacemaker/authkey:/etc/pacemaker/authkey', '')
    .replace(new RegExp(` -p (?:\\S+:)?${port}:${port}(?= |$)`, 'u'), '')
    // The policy engine emits this for `add-host=false`, but neither podman nor docker has the option.
    .replaceAll(/ --hosts-entry=\S+/gu, '');
  // `z` relabels the mount so that containers can use it under SELinux.
  const mounts = [
    mount(directory, runtimeInside, 'ro,z'),
    ...[...mounted].map(([place, source]) => mount(source, `${runtimeInside}/${place}`, 'ro')),
    ...foreignExecutors.map((path) => mount(`${directory}/init`, path, 'ro')),
    mount(shared, sharedInside, 'z'),
  ];
  // The helper programs need both variables, including when an operator runs them with `podman exec`.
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
