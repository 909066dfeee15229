/** Of a Node that runs a DNS server for pods: its IP address. */
export const DNS_SERVER_ANNOTATION = "balsa.dev/dns-server";

/** The address at which pods reach the DNS server of their own node. */
export const POD_DNS_ADDRESS = "169.254.20.53";
