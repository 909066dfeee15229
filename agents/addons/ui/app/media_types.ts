/** Representations that pages request from an API server. */

/** The columns that kubectl prints. */
export const TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io";
