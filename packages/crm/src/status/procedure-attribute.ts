/** A private attribute that describes a procedure that has failed or stalled. Sent to alerts. */
export const procedureAttribute = '#procedure';
