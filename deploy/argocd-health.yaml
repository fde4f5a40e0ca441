# A patch for the config map argocd-cm; see docs/operate/kubernetes-nodes.md.
data:
  resource.customizations.health.tikv.org_TikvCluster: |
    local status = obj.status or {}
    local conditions = {}
    for _, condition in ipairs(status.conditions or {}) do
      conditions[condition.type] = condition
    end
    local function holds(name)
      return conditions[name] ~= nil and conditions[name].status == "True"
    end

    local ready = conditions.Ready
    if ready == nil or status.observedGeneration ~= obj.metadata.generation then
      return {status = "Progressing", message = "The operator has not seen this spec yet"}
    end
    if obj.spec.paused then
      return {status = "Suspended", message = "The cluster is paused"}
    end
    if ready.reason == "Stopped" then
      return {status = "Suspended", message = "The cluster is stopped"}
    end
    for _, name in ipairs({"Blocked", "Degraded"}) do
      if holds(name) then
        return {status = "Degraded", message = conditions[name].message}
      end
    end
    return {status = holds("Ready") and "Healthy" or "Progressing", message = ready.message or ""}
