/** Recognizes the systemd services whose processes are not all part of the service. */

/** Services whose child processes are sessions, jobs, containers or guests. */
const sessionHosts: ReadonlySet<string> = new Set(
  (
    'NetworkManager anacron atd containerd crio cron crond docker dockerd dropbear fcron incus inetd inetutils-inetd ' +
    'libvirtd lxd openbsd-inetd podman slurmd ssh sshd virtqemud xinetd'
  ).split(' '),
);

export const hostsSessions = (unit: string, program: string): boolean =>
  sessionHosts.has(unit.replace(/(?:@.*)?\.service$/u, '')) || sessionHosts.has(program.replace(/^.*\//u, ''));

/** Whether a start command is the client of a container engine or a hypervisor. */
export const isContainerCommand = (commandLine: string): boolean =>
  /(?:^|[/ =])(?:docker|docker-compose|podman|podman-compose|nerdctl|ctr|lxc|incus|virsh)(?: |$)/u.test(commandLine);
