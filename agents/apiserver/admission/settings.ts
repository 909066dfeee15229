/**
 * Settings of admission plugins other than PodSecurity.
 * Source: kube-apiserver's --admission-control-config-file (v1.36).
 */
import type { LocalProgram } from "../../api/kinds/pod/local_programs.ts";
import type { LimitedResource } from "../../api/quota/limited.ts";
import type { ObjectCheck } from "./object_check.ts";
import type { WebhookEndpoint } from "../outgoing/remote_webhook.ts";

export const EVENT_LIMIT_TYPES = ["Server", "Namespace", "User", "SourceAndObject"] as const;

/** A rate limit of events. */
export interface EventLimit {
  readonly type: typeof EVENT_LIMIT_TYPES[number];
  /** Events a second. */
  readonly qps: number;
  /** Maximum burst. */
  readonly burst: number;
  /** Namespaces, users or objects that are remembered. Default 4096. */
  readonly cacheSize: number;
}

export interface ImagePolicyConfig {
  readonly endpoint: WebhookEndpoint;
  /** How long allowed and denied responses are cached; 0 = not cached. */
  readonly allowTtlMillis: number;
  readonly denyTtlMillis: number;
  /** Before the second try. */
  readonly retryBackoffMillis: number;
  /** True if images are allowed if the webhook fails. */
  readonly defaultAllow: boolean;
}

export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
  readonly tolerationSeconds?: number;
}

/** The plugins that can read their objects from files, too. */
export type ManifestPlugin = `${"Mutating" | "Validating"}Admission${"Policy" | "Webhook"}`;

export type ManifestDirectories = Readonly<Partial<Record<ManifestPlugin, string>>>;

export interface AdmissionSettings {
  /** Of EventRateLimit; empty = it can't be enabled. */
  readonly eventLimits: readonly EventLimit[];
  /** Of ImagePolicyWebhook; null = it can't be enabled. */
  readonly imagePolicy: ImagePolicyConfig | null;
  /** Of PodTolerationRestriction, for namespaces that don't set any. */
  readonly podTolerations: {
    readonly default: readonly Toleration[];
    readonly whitelist: readonly Toleration[];
  };
  /** Of PodNodeSelector: selectors by namespace, and `clusterDefaultNodeSelector`. */
  readonly nodeSelectors: Readonly<Record<string, string>>;
  /** Of ResourceQuota: resources that can only be used if a quota covers them. */
  readonly limitedResources: readonly LimitedResource[];
  /** The `staticManifestsDir` of each plugin that has one. */
  readonly manifestDirectories?: ManifestDirectories;
  /** Of `up --local-program`; no file sets them. */
  readonly localPrograms?: readonly LocalProgram[];
  /** `up` sets it for KWOK's objects; no file does. */
  readonly objectCheck?: ObjectCheck;
}

export const DEFAULT_ADMISSION: AdmissionSettings = {
  eventLimits: [],
  imagePolicy: null,
  podTolerations: { default: [], whitelist: [] },
  nodeSelectors: {},
  limitedResources: [],
};
