/** The admission of a server: the plugins of the configuration, and those that always run. */
import type { PolicyAuthorizer } from "../auth/rbac/policy_authorizer.ts";
import type { AdmissionChain, Dependencies } from "../dependencies.ts";
import { podCertificateSigning } from "./certificates/pod_certificate_signing.ts";
import { reservedNames } from "./manifests/reserved_names.ts";
import { admissionChain, type AdmissionSwitches } from "./plugins.ts";
import { roleEscalation } from "./role_escalation.ts";
import { ServiceAddresses } from "./service_addresses.ts";

export interface AdmissionOptions {
  readonly admission: AdmissionSwitches;
  readonly serviceCidr: string;
  readonly nodePorts: readonly [number, number];
}

export function openAdmission(
  { admission, nodePorts, serviceCidr }: AdmissionOptions,
  deps: Pick<Dependencies, "clock" | "log" | "random" | "watchCache"> & {
    readonly authorizer: PolicyAuthorizer;
  },
): AdmissionChain {
  const { authorizer, clock, random } = deps;
  const addresses = new ServiceAddresses({
    cidrs: serviceCidr.split(","),
    nodePorts,
    clock,
    random,
  });
  addresses.follow(deps);
  const last = [addresses, roleEscalation(authorizer), reservedNames, podCertificateSigning];
  return admissionChain(admission, last);
}
