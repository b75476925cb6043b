/** A node that has a resource's data on its own disk says so in a transient attribute, so that the resource starts there again. */

/** Followed by the id of the primitive. The value is the Unix time in milliseconds of its latest start on that node. */
export const localDataPrefix = '#local-data-';
