/** The systemd units that contain the services which agents start directly. */
export const resourcesUnit = 'systole-resources.service';

/** A Redis or MariaDB server has a unit of its own, for its sandbox. */
export const serverUnitPrefix = 'systole-server-';

/** The `command` agent gives each of its services a scope. All others but database servers share one unit. */
export const isResourceUnit = (name: string): boolean =>
  name === resourcesUnit || name.startsWith(serverUnitPrefix) || /^systole-command-.*\.scope$/u.test(name);
