/*
 * The operators' page: its files, its data and the rules of access to it.
 */

export type { Reply, Visitor } from './http.ts';
export { hostOf, plain, refusedHost, refuseMethod, send, targetOf } from './http.ts';
export { Page, PAGE_FILES } from './page.ts';
