/** The services: the units s1, s2, …, each a BusyBox web server whose page is the name of its node. */
import type { SystemdCluster } from '../../lab/systemd-cluster.ts';

/** The addresses from 10.77.0.201 on belong to the lab. */
export const maxServices = 99;

export interface Service {
  readonly name: string;
  readonly number: number;
  readonly address: string;
  readonly port: number;
  readonly check: string;
}

export const serviceOf = (number: number): Service => ({
  name: `s${number}`,
  number,
  address: `10.77.0.${100 + number}`,
  port: 8000 + number,
  check: `http://localhost:${8000 + number}/`,
});

export const servicesUpTo = (count: number): readonly Service[] =>
  Array.from({ length: count }, (_, index) => serviceOf(index + 1));

export const namesOf = (services: readonly Service[]): readonly string[] => services.map(({ name }) => name);

/** A shell command that writes a file. */
export const writing = (path: string, text: string): string => `cat >${path} <<'END'\n${text}\nEND\n`;

/** Also starts D-Bus, which the lab's machines lack, but every real server has. */
export async function installUnits(cluster: SystemdCluster, services: readonly Service[]): Promise<void> {
  const units = services.map(({ name, port }) =>
    writing(
      `/etc/systemd/system/${name}.service`,
      `[Service]\nExecStart=/usr/bin/busybox httpd -f -h /srv/www -p ${port}`,
    ),
  );
  await cluster.onAll(`mkdir -p /srv/www; hostname >/srv/www/index.html
${units.join('')}systemctl daemon-reload
systemctl add-wants multi-user.target dbus.service
systemctl start dbus`);
}
