// The IP addresses of the test sandbox. Its network is isolated, so they mean nothing outside of it.

/** The address of the router between all pods. The API server and the DNS server listen on it. */
export const podRouterAddress = '172.31.0.1'
/** The Kubernetes node name of the hub, which routes between all pods and runs the control plane. */
export const podRouterNodeName = 'control-plane'
export const machineCidr = '172.31.0.0/24'
export const machineAddress = (index: number): string => `172.31.0.${11 + index}`
/** Returns the address for the nth Service of type LoadBalancer. */
export const loadBalancerAddress = (index: number): string => within('172.31.128.0', index + 1)
export const loadBalancerCidr = '172.31.128.0/17'
/** Returns the address of the nth client outside the cluster. */
export const externalClientAddress = (index: number): string => within('172.31.64.0', index + 1)

export const podCidr = '10.244.0.0/16'
const podCount = 65_534

/** Returns the address of the nth pod to start. Addresses are never reused. */
export function podAddress(index: number): string {
  if (index >= podCount) throw new Error(`${podCidr} has no address that was never used`)
  return within('10.244.0.0', index + 1)
}

export const serviceCidr = '10.96.0.0/16'
/** The cluster IP of the DNS service, as listed in each pod's /etc/resolv.conf. */
export const dnsServiceAddress = '10.96.0.10'

function within(base: string, offset: number): string {
  const number = base.split('.').reduce((sum, part) => sum * 256 + Number(part), 0) + offset
  return [24, 16, 8, 0].map((shift) => (number >>> shift) & 255).join('.')
}
