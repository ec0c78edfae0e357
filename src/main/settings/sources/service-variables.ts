/** Kubernetes gives a container variables for each Service of its namespace, which may be called etcd, etcd-client or synod. */

/** Whether a variable is one of those, such as ETCD_SERVICE_HOST, ETCD_PORT_2379_TCP_ADDR or SYNOD_PORT=tcp://10.96.0.5:2379. */
export function isOfKubernetes(name: string, value: string | undefined): boolean {
  const isUrl = /^(tcp|udp|sctp):\/\//.test(value ?? "");
  return /_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_\w+)?)$/.test(name) || (name.endsWith("_PORT") && isUrl);
}
