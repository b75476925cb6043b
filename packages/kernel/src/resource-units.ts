/** The systemd units that contain the services which agents start directly. */
export const resourcesUnit = 'systole-resources.service';

/** The `command` agent gives each of its services a scope. All others share one unit. */
export const isResourceUnit = (name: string): boolean =>
  name === resourcesUnit || /^systole-command-.*\.scope$/u.test(name);
