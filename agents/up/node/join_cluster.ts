/**
 * Joins a machine to the cluster with a bootstrap token: requests a certificate, and stores it in
 * the kubeconfig that the kubelet uses from then on. A kubeconfig that still works is kept.
 * Source: pkg/kubelet/certificate/bootstrap (v1.36).
 */
import { X509Certificate } from "node:crypto";
import { ApiError } from "../../api/status.ts";
import { writeKubeconfig } from "../../apiserver/auth/kubeconfig.ts";
import type { Clock } from "../../machine/clock.ts";
import { createHttpsClient } from "../../client/https.ts";
import { StartupError } from "../../machine/startup_error.ts";
import { readKubeconfig } from "../processes/component.ts";
import { requestCertificate } from "./certificates/request_certificate.ts";
import { refusalOf } from "../processes/reach_server.ts";

export interface Joining {
  /** Path of the node's kubeconfig, which need not exist. */
  readonly kubeconfig: string;
  /** Kubeconfig with a bootstrap token. */
  readonly bootstrapKubeconfig: string;
  /** Name of the node. */
  readonly name: string;
  readonly clock: Clock;
  readonly print: (line: string) => void;
  /** Joins even if the node's kubeconfig still works. */
  readonly replaces?: boolean;
}

/** Errors: rejects with StartupError. */
export async function joinCluster(joining: Joining): Promise<void> {
  const { bootstrapKubeconfig, clock, kubeconfig, name, print, replaces = false } = joining;
  if (!replaces && await hasCertificate(kubeconfig, clock.nowMillis())) return;
  const options = await readKubeconfig(bootstrapKubeconfig);
  if (options.ca === undefined) {
    throw new StartupError(
      `--bootstrap-kubeconfig ${bootstrapKubeconfig} has no certificate-authority`,
      "add the CA of the API server to it",
    );
  }
  const client = createHttpsClient({ ...options, userAgent: "kubelet" });
  try {
    const pair = await requestCertificate(client, { name, clock, print });
    const { ca, server } = options;
    await writeKubeconfig(kubeconfig, {
      server,
      ca,
      client: pair,
      userName: `system:node:${name}`,
    });
  } catch (error) {
    throw error instanceof ApiError ? refusalOf(error, "request a certificate") : error;
  } finally {
    client.close();
  }
}

/** @returns whether a kubeconfig exists that has a valid certificate or another credential */
export async function hasCertificate(path: string, nowMillis: number): Promise<boolean> {
  const isThere = await Deno.stat(path).then(() => true, () => false);
  if (!isThere) return false;
  const { certificate } = await readKubeconfig(path);
  return certificate === undefined ||
    Date.parse(new X509Certificate(certificate).validTo) > nowMillis;
}
