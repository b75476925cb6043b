/** Stands in the list of devices of a fencing that an operator confirmed. It is a released value, as in Pacemaker's history. */
export const confirmedManually = 'a human';
