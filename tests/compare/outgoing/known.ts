/** Differences in requests to other programs that remain. The manual's differences.md lists them. */
import type { Known } from "../known.ts";

const isAbsent = (value: unknown) => value === undefined;
const onlyOurs = (theirs: unknown) => isAbsent(theirs);
const onlyTheirs = (_theirs: unknown, ours: unknown) => isAbsent(ours);

export const OF_OUTGOING: readonly Known[] = [
  {
    reason: "Balsa drops an empty list when it decodes an object; Go, when it stores it",
    step: /^outgoing admission of kinds: \S*(limitranges|slices|roles|csinodes),/,
    path: /\.object\.(metadata\.managedFields|endpoints$|rules$|spec\.devices$)/,
  },
  {
    reason: "Balsa tracks no fields of Events, Bindings, TokenRequests and controllers' creates",
    step: /^outgoing admission of (kinds: \S*events,|subresources: (bind|token),|controllers)/,
    path: /\.object\.metadata\.managedFields$/,
    holds: onlyTheirs,
  },
  {
    reason: "upstream hides the managers of a Scale, and of a new signing request, from admission",
    step: /^outgoing admission of (subresources: scale|kinds: \S*signingrequests),/,
    path: /\.metadata\.managedFields$/,
    holds: onlyOurs,
  },
  {
    reason: "upstream sets defaults whenever it decodes; Balsa sets these between the webhooks",
    step: /^outgoing admission of kinds: \S*(volumeclaims|namespaces|jobs|resourcedefinitions),/,
    path: /\.object\.(status\.(phase|storedVersions)|metadata\.labels)$/,
  },
  {
    reason: "Balsa also passes the name in a deleted collection, and metadata that a request omits",
    step: /^outgoing (admission of verbs: (replace|delete a collection)|conversion)/,
    path: /(request\.name|\.object(s\[0\])?\.metadata\.(resourceVersion|uid|creationTimestamp))$/,
    holds: onlyOurs,
  },
  {
    reason: "upstream adds the grace period that it has chosen to the options of a deletion",
    step: /^outgoing admission of subresources: delete a pod/,
    path: /\.options\.gracePeriodSeconds$/,
    holds: onlyTheirs,
  },
  {
    reason: "controllers in the server's process have no token, and so no UID or credential ID",
    step: /^outgoing admission of controllers/,
    path: /\.userInfo\.(uid|extra)$/,
    holds: onlyTheirs,
  },
  {
    reason: "aggregated servers get their Service as the host, no forwarding headers but the " +
      "client's own address, and an audit ID only for audited requests",
    step: /^outgoing metrics adapter: user$/,
    path: /^headers\.(host|audit-id|x-forwarded-(for|host|proto|uri))$/,
  },
  {
    reason: "Balsa names itself to the webhooks of flags, and passes on null in `extra` as a list",
    step: /^outgoing (configured webhooks|tokens: with audiences)/,
    path: /\.(headers\.user-agent|extra\.scopes)$/,
  },
  {
    reason: "audit events have their type, the request's object before defaults, the options of " +
      "each deletion, and only the code of a success",
    step: /^outgoing configured webhooks: .*, audit$/,
    path: /\.items\[0\]\.(kind$|apiVersion$|requestObject|responseStatus\.(status|details)$)/,
    holds: (theirs, ours) => isAbsent(theirs) || isAbsent(ours),
  },
];
