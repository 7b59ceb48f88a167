/**
 * Quoin's version. `npm run generate` copies it to the packages, the charts and the pages. Clients see
 * etcd's version (serverVersion).
 */
export const quoinVersion = "0.17.0";
