/** Options of `resource logs`. */

export const logOptions = [['--lines N', 'number of lines from each log (default: 30)']] as const;
