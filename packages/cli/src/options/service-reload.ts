/** Options of `service reload`. */

export const reloadOptions = [['--node NODE', 'reload only the instance on this node']] as const;
